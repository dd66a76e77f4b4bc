# frozen_string_literal: true

# Prints what Puppet does while it does it: the messages of each resource below its name.
class Output
  # The control plane keeps 4 MiB of a task's output, and the report at the end must be among them.
  BYTES_MAX = 3 << 20
  # A resource that takes longer than this is announced.
  SLOW_AFTER = 10

  def initialize
    @left = BYTES_MAX
  end

  def show(message)
    if message.resource && message.resource != @resource
      limited("#{message.resource}#{message.place}")
    end
    @resource = message.resource
    mark = 'error: ' if message.error?
    mark = 'warning: ' if message.warning?
    limited("#{mark}#{message.text}#{message.place unless @resource}", @resource ? '    ' : '')
  end

  # With `--evaltrace`, Puppet tells when it begins and ends a resource.
  def follow(message)
    case message.text
    when /\AStarting to evaluate the resource/
      @begun = [message.resource, now]
      @watch ||= Thread.new { watch }
    when /\AEvaluated in / then @begun = nil
    end
  end

  def line(text)
    $stdout.write(text, "\n")
    $stdout.flush
  rescue Errno::EPIPE
    # The connection is lost. The run goes on: half a run is worse than missing output.
  end

  private

  def limited(text, indent = '')
    return if @left.negative?

    text = text.gsub(/^/, indent)
    @left -= text.bytesize
    line(@left.negative? ? '[more output is left out]' : text)
  end

  def watch
    loop do
      sleep 1
      resource, since = @begun
      next if !resource || @announced == since || now - since < SLOW_AFTER

      @announced = since
      line("#{resource} takes longer than #{SLOW_AFTER} s ...")
    end
  end

  def now
    Process.clock_gettime(Process::CLOCK_MONOTONIC)
  end
end
