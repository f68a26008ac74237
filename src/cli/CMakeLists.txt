add_library(dovetail_cli STATIC
  admin/backup_commands.cc
  admin/bucket_commands.cc
  admin/ca_commands.cc
  caller.cc
  session_file.cc
  admin/cluster_commands.cc
  cluster_job.cc
  admin/cluster_line.cc
  command_line.cc
  commands.cc
  admin/daemon.cc
  edge_commands.cc
  bulk/exec.cc
  bulk/exec_command.cc
  bulk/export.cc
  bulk/export_command.cc
  bulk/export_lines.cc
  guard.cc
  help.cc
  input.cc
  format/json.cc
  format/json_line.cc
  admin/local_cluster.cc
  format/operation.cc
  format/ordered_verbs.cc
  bulk/output_file.cc
  progress.cc
  bulk/read_ahead.cc
  admin/regions.cc
  admin/rights_commands.cc
  shared_options.cc
  admin/transfer_commands.cc
  usage.cc
  format/value_forms.cc
  format/words.cc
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
