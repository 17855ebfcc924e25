# The cache of Rails. ../doc.go describes the environment.
require "active_support"
require "active_support/cache/redis_cache_store"
require "benchmark"

if ARGV == ["version"]
  puts "Rails #{ActiveSupport.version}"
  exit
end

size = Integer(ENV.fetch("SIZE"))
# By default, Rails hides every error, and waits only a second for an answer.
cache = ActiveSupport::Cache::RedisCacheStore.new(
  url: "redis://#{ENV.fetch("HOST")}:#{ENV.fetch("PORT")}",
  namespace: "rails",
  read_timeout: 60,
  error_handler: ->(method:, returning:, exception:) { abort("#{method}: #{exception.message}") }
)
values = (1..size).to_h { |number| ["page:#{number}", number.to_s.ljust(800)] }

puts format("write_multi of %d values: %.1f s", size, Benchmark.realtime { cache.write_multi(values) })
puts format("read_multi: %.1f s", Benchmark.realtime { cache.read_multi(*values.keys) == values or abort("the values differ") })
puts format("delete_matched: %.1f s", Benchmark.realtime { cache.delete_matched("page:*") })
abort("values are left") unless cache.read_multi(*values.keys).empty?
