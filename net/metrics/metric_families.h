// Collects samples into prometheus-cpp's metric families, and formats them.
#ifndef DOVETAIL_NET_METRICS_METRIC_FAMILIES_H_
#define DOVETAIL_NET_METRICS_METRIC_FAMILIES_H_

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "replica/measure/request_stats.h"

namespace dovetail::net {

using Labels = std::vector<prometheus::ClientMetric::Label>;

// Families in the order in which they are shown.
class Families {
 public:
  void Counter(const std::string& name, const char* help, uint64_t value,
               Labels labels = {}) {
    Sample(name, help, prometheus::MetricType::Counter, std::move(labels))
        .counter.value = static_cast<double>(value);
  }
  void Gauge(const std::string& name, const std::string& help, double value,
             Labels labels = {}) {
    Sample(name, help, prometheus::MetricType::Gauge, std::move(labels))
        .gauge.value = value;
  }
  void Gauge(const std::string& name, const std::string& help, uint64_t value,
             Labels labels = {}) {
    Gauge(name, help, static_cast<double>(value), std::move(labels));
  }
  void Histogram(const std::string& name, const char* help,
                 const replica::RequestCounts::Durations& durations,
                 Labels labels) {
    prometheus::ClientMetric::Histogram& histogram =
        Sample(name, help, prometheus::MetricType::Histogram, std::move(labels))
            .histogram;
    histogram.sample_count = durations.count;
    histogram.sample_sum = static_cast<double>(durations.sum_us) / 1e6;
    uint64_t cumulative = 0;
    for (size_t i = 0; i < replica::kDurationBucketsUs.size(); ++i) {
      cumulative += durations.buckets[i];
      histogram.bucket.push_back(
          {cumulative,
           static_cast<double>(replica::kDurationBucketsUs[i]) / 1e6});
    }
  }

  std::string Text() const {
    return prometheus::TextSerializer().Serialize(families_);
  }

 private:
  prometheus::ClientMetric& Sample(const std::string& name,
                                   const std::string& help,
                                   prometheus::MetricType type, Labels labels) {
    auto it = std::find_if(families_.begin(), families_.end(),
                           [&](const auto& f) { return f.name == name; });
    if (it == families_.end()) {
      it = families_.insert(families_.end(), {name, help, type, {}});
    }
    it->metric.emplace_back();
    it->metric.back().label = std::move(labels);
    return it->metric.back();
  }

  std::vector<prometheus::MetricFamily> families_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_METRICS_METRIC_FAMILIES_H_
