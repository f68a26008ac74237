add_library(dovetail_cli STATIC
  bucket_text.cc
  caller.cc
  cluster_job.cc
  command_line.cc
  commands.cc
  document_commands.cc
  edge_commands.cc
  edge_lost_edits.cc
  guard.cc
  help.cc
  input.cc
  inspection_commands.cc
  presence.cc
  omissions.cc
  progress.cc
  session_file.cc
  shared_options.cc
  usage.cc
  value_forms.cc
  watch_command.cc
  admin/autopilot_commands.cc
  admin/backup_catalog.cc
  admin/backup_commands.cc
  admin/backup_create.cc
  admin/backup_fetch.cc
  admin/backup_restore.cc
  admin/backup_sources.cc
  admin/bucket_commands.cc
  admin/ca_commands.cc
  admin/cluster_commands.cc
  admin/cluster_line.cc
  admin/console_command.cc
  admin/daemon.cc
  admin/explain_command.cc
  admin/explanation.cc
  admin/health_command.cc
  admin/local_cluster.cc
  admin/regions.cc
  admin/rights_commands.cc
  admin/space_commands.cc
  admin/top_command.cc
  admin/transfer_commands.cc
  bulk/bulk_change.cc
  bulk/clear.cc
  bulk/exec.cc
  bulk/exec_command.cc
  bulk/export.cc
  bulk/export_command.cc
  bulk/export_lines.cc
  bulk/output_file.cc
  bulk/opened_backup.cc
  bulk/range_commands.cc
  bulk/range_diff.cc
  bulk/replaced_objects.cc
  bulk/rollback.cc
  bulk/read_ahead.cc
  bulk/schema_scan.cc
  bulk/undelete.cc
  bulk/undelete_record.cc
  json/bulk_writes.cc
  json/commands.cc
  json/csv_cells.cc
  json/csv_header.cc
  json/csv_records.cc
  json/key_template.cc
  json/export.cc
  json/import.cc
  json/json_records.cc
  json/schema_rewrite.cc
  json/text_input.cc
  json/transfer_commands.cc
  query_commands.cc
  schema_commands.cc
)
# The users of CLI11 are one batch, so that it is compiled once.
set_source_files_properties(
  admin/backup_commands.cc admin/bucket_commands.cc admin/ca_commands.cc
  admin/cluster_line.cc admin/rights_commands.cc bulk/export_command.cc
  command_line.cc edge_commands.cc value_forms.cc shared_options.cc
  document_commands.cc inspection_commands.cc usage.cc bulk/range_commands.cc
  json/commands.cc json/transfer_commands.cc query_commands.cc
  schema_commands.cc watch_command.cc
  PROPERTIES UNITY_GROUP arguments)
batch_by_folder(dovetail_cli)
find_library(CSV_LIBRARY csv REQUIRED)
target_link_libraries(dovetail_cli
  PUBLIC dovetail_client dovetail_console dovetail_forms
  PRIVATE dovetail_backup dovetail_ca dovetail_edge dovetail_files
          absl::flat_hash_map absl::synchronization CLI11::CLI11 ${CSV_LIBRARY}
          nlohmann_json::nlohmann_json Threads::Threads dovetail_flags)
target_compile_definitions(dovetail_cli PRIVATE
  DOVETAIL_VERSION="${PROJECT_VERSION}")

add_executable(dovetail main.cc)
target_link_libraries(dovetail PRIVATE dovetail_cli dovetail_flags)
install(TARGETS dovetail RUNTIME)
