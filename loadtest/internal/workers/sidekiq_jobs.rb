# A producer or a worker of Sidekiq with its default settings. workers.go describes the protocol.
require "sidekiq"

EVENTS = File.open(ENV.fetch("EVENTS"), "w")
JOB_SECONDS = Float(ENV.fetch("JOB_SECONDS"))
# A client has five connections by default.
PRODUCER_THREADS = 5

def report(event, number)
  EVENTS.syswrite("#{event} #{number}\n")
end

class NumberedJob
  include Sidekiq::Worker

  def perform(number)
    sleep(JOB_SECONDS) if JOB_SECONDS > 0
    report("ran", number)
  end
end

def produce(number)
  NumberedJob.perform_async(number)
  report("queued", number)
rescue StandardError => error
  warn("job #{number}: #{error}")
  report("failed", number)
end

if ARGV == ["producer"]
  numbers = Queue.new
  PRODUCER_THREADS.times { Thread.new { loop { produce(numbers.pop) } } }
  $stdin.each_line { |line| numbers << Integer(line) }
end
