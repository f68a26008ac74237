#include "tests/sim/world/shard_options.h"

#include "src/redis/commands/command_table.h"

namespace dovetail::sim {

replica::ShardOptions ToShardOptions(const PlanOptions& plan) {
  replica::ShardOptions options;
  options.log_block_events = 4;  // simulated logs are short
  options.row_cache_bytes = static_cast<size_t>(plan.row_cache_bytes);
  options.inline_leaves_max = static_cast<size_t>(plan.inline_leaves_max);
  options.inline_bytes_max = static_cast<size_t>(plan.inline_bytes_max);
  options.background_fsync = plan.background_fsync != 0;
  options.deferred_acks = options.background_fsync && plan.deferred_acks != 0;
  options.fsync_period = absl::Microseconds(plan.fsync_period_us);
  options.sync_period_min = absl::Microseconds(plan.sync_period_min_us);
  options.sync_period_max = absl::Microseconds(plan.sync_period_max_us);
  options.sync_chunk_bytes = static_cast<size_t>(plan.sync_chunk_bytes);
  options.log_bytes_max = static_cast<uint64_t>(plan.log_bytes_max);
  options.range_chunk_bytes = static_cast<size_t>(plan.range_chunk_bytes);
  options.transfers_at_once = static_cast<size_t>(plan.transfers_at_once);
  options.transfer_bytes_per_second =
      static_cast<uint64_t>(plan.transfer_bytes_per_second);
  options.checkpoint_deltas = static_cast<uint64_t>(plan.checkpoint_deltas);
  options.truncate_entries_per_turn =
      static_cast<size_t>(plan.truncate_entries_per_turn);
  options.read_hedge_after = absl::Microseconds(plan.read_hedge_after_us);
  options.write_hedge_after = absl::Microseconds(plan.write_hedge_after_us);
  options.hint_bytes_max = static_cast<size_t>(plan.hint_bytes_max);
  options.superseded_dots_max = static_cast<size_t>(plan.superseded_dots_max);
  options.hint_age_max = absl::Microseconds(plan.hint_age_max_us);
  options.newborn_patience = absl::Microseconds(plan.newborn_patience_us);
  options.empty_rows_per_turn = static_cast<size_t>(plan.empty_rows_per_turn);
  options.log_age_max = absl::Microseconds(plan.log_age_max_us);
  options.truncate_again_after =
      absl::Microseconds(plan.truncate_again_after_us);
  options.scrub_rows_per_round =
      static_cast<uint64_t>(plan.scrub_rows_per_round);
  // Plans choose the rows so that a pass ends within the run.
  options.scrub_bytes_per_round = uint64_t{1} << 30;
  options.big_leaf_rows = static_cast<uint64_t>(plan.big_leaf_rows);
  options.piece_bits = static_cast<int>(plan.piece_bits);
  options.divide_rows_per_round =
      static_cast<uint64_t>(plan.divide_rows_per_round);
  options.expiry_grace = absl::Milliseconds(plan.expiry_grace_ms);
  options.expiry_clock_agreement = absl::Milliseconds(plan.expiry_agreement_ms);
  options.quorums_default =
      plan.strict != 0 ? replica::Quorums::kStrict : replica::Quorums::kSloppy;
  options.requests_in_flight_max =
      static_cast<size_t>(plan.requests_in_flight_max);
  options.journal_bytes_max = static_cast<size_t>(plan.journal_bytes_max);
  options.abridged_intervals_min =
      static_cast<size_t>(plan.abridged_intervals_min);
  options.seal_intervals_min = static_cast<size_t>(plan.seal_intervals_min);
  options.fold_writers_min = static_cast<size_t>(plan.fold_writers_min);
  options.narrow_entries_max = static_cast<size_t>(plan.narrow_entries_max);
  if (plan.fsync_default == 0)
    options.durability_default = replica::Durability::kWal;
  options.commands = &redis::Commands();
  if (plan.home_back_after_us > 0)
    options.home_back_after = absl::Microseconds(plan.home_back_after_us);
  if (plan.redis_queues != 0) {  // deep trees from a few members
    options.order_node_entries = 3;
    options.order_members_per_turn = 4;
  }
  return options;
}

}  // namespace dovetail::sim
