add_library(dovetail_cli STATIC
  backup_commands.cc
  bucket_commands.cc
  ca_commands.cc
  caller.cc
  session_file.cc
  cluster_commands.cc
  cluster_job.cc
  cluster_line.cc
  command_line.cc
  commands.cc
  daemon.cc
  edge_commands.cc
  exec.cc
  exec_command.cc
  export.cc
  export_command.cc
  export_lines.cc
  guard.cc
  help.cc
  input.cc
  json.cc
  json_line.cc
  local_cluster.cc
  operation.cc
  ordered_verbs.cc
  output_file.cc
  progress.cc
  read_ahead.cc
  regions.cc
  rights_commands.cc
  shared_options.cc
  transfer_commands.cc
  usage.cc
  value_forms.cc
  words.cc
)
target_link_libraries(dovetail_cli
  PUBLIC dovetail_client
  PRIVATE dovetail_backup dovetail_ca dovetail_edge dovetail_files
          absl::synchronization CLI11::CLI11
          nlohmann_json::nlohmann_json Threads::Threads dovetail_flags)
target_compile_definitions(dovetail_cli PRIVATE
  DOVETAIL_VERSION="${PROJECT_VERSION}")

add_executable(dovetail main.cc)
target_link_libraries(dovetail PRIVATE dovetail_cli dovetail_flags)
install(TARGETS dovetail RUNTIME)
