# Sidekiq. ../doc.go describes the environment.
#
# The backlog: SIZE dead jobs are older than six months, and 9,000 are recent. Then a job dies. Sidekiq
# stores it and trims the old ones in one MULTI.
require "benchmark"
require "sidekiq"
require "sidekiq/api"
require "sidekiq/cli" if ARGV == ["work"]

SIZE = Integer(ENV.fetch("SIZE", 0))
JOBS = 100
RECENT = 9000
DAY = 24 * 3600

ENV["REDIS_URL"] = "redis://#{ENV["HOST"]}:#{ENV["PORT"]}"
Sidekiq.logger.level = Logger::ERROR
Redis.silence_deprecations = true if Redis.respond_to?(:silence_deprecations=)

class DyingJob
  include Sidekiq::Worker
  sidekiq_options retry: 0

  def perform(number)
    File.write(ENV.fetch("LEDGER"), "#{number}\n", mode: "a")
    raise "job #{number} dies"
  end
end

def expect(what, got, want)
  abort("#{what}: got #{got.inspect}, want #{want.inspect}") unless got == want
end

def add_dead_jobs(name, count, died)
  (0...count).each_slice(500) do |numbers|
    jobs = numbers.map do |number|
      job = {class: name, args: [number], jid: SecureRandom.hex(12), queue: "default", error_message: "x" * 300}
      [died.to_f + number / 1000.0, Sidekiq.dump_json(job)]
    end
    Sidekiq.redis { |redis| redis.zadd("dead", jobs) }
  end
end

def fill
  add_dead_jobs("OldJob", SIZE, Time.now - 365 * DAY)
  add_dead_jobs("RecentJob", RECENT, Time.now - DAY)
  Sidekiq::Client.push_bulk("class" => DyingJob, "args" => (0...JOBS).map { |number| [number] })
end

def work
  # Sidekiq tries twice to store a dead job, and then drops it. This handler queues such a job again.
  requeue = lambda do |error, context|
    next unless context[:context] == "Internal exception!"
    puts "job #{context[:job]["args"]} is queued again after: #{error.message}"
    Sidekiq::Client.push(Sidekiq.load_json(context[:jobstr]))
  end
  Sidekiq.error_handlers.replace([requeue])
  $stdout.sync = true
  # The worker must load a file with the jobs. This one is loaded already.
  $LOADED_FEATURES << File.expand_path(__FILE__)
  Sidekiq::CLI.instance.parse(["--require", File.expand_path(__FILE__)])
  Sidekiq::CLI.instance.run
end

def check
  dead = Sidekiq::DeadSet.new
  abort("there are #{dead.size} dead jobs") if dead.size > RECENT + 2 * JOBS
  counts = dead.map { |job| [job.klass, job.args] }.uniq.map(&:first).tally
  expect("different dead jobs", counts, {"DyingJob" => JOBS, "RecentJob" => RECENT})
end

def bulk
  arguments = (0...SIZE).map { |number| [number] }
  took = Benchmark.realtime { Sidekiq::Client.push_bulk("class" => DyingJob, "queue" => "bulk", "args" => arguments) }
  puts format("push_bulk of %d jobs: %.1f s", SIZE, took)
  queue = Sidekiq::Queue.new("bulk")
  expect("queued jobs", queue.size, SIZE)
  oldest = Sidekiq::JobRecord.new(Sidekiq.redis { |redis| redis.lindex("queue:bulk", -1) }, "bulk")
  puts format("deleting the oldest job: %.1f s", Benchmark.realtime { oldest.delete })
  expect("queued jobs", queue.size, SIZE - 1)
  puts format("clear: %.1f s", Benchmark.realtime { queue.clear })
  expect("queued jobs", queue.size, 0)
end

case (step = ARGV.first)
when "version" then puts "Sidekiq #{Sidekiq::VERSION}"
when "fill" then fill
when "work" then work
when "check" then check
when "bulk" then bulk
else abort("there is no step #{step}")
end
