# frozen_string_literal: true

require 'json'

# Prints the end of the output: the resources that failed, a summary, and a line `rscaler-report: {...}` with the same as data:
#
#   version    1
#   status     unchanged, changed, pending (noop: something would change), failed (some resources), invalid (the manifest is
#              wrong, nothing was changed), stopped (ended by a signal) or error (Puppet could not be run)
#   summary    the last line for people
#   seconds    how long the run took
#   counts     the number of resources by state: failed, skipped, changed, pending, unchanged
#   errors     messages that belong to no resource: message, file, line
#   resources  those that are not unchanged, failed ones first: type, title, file, line, state, messages, diff, seconds
#   omitted    how many more there are
class Report
  BYTES_MAX = 256 << 10
  MESSAGE_BYTES_MAX = 4 << 10
  STATES = %w[failed skipped changed pending unchanged].freeze
  # For each resource. The last ones are kept, because they say why it failed.
  MESSAGES_MAX = 20
  LIST_MAX = 50
  # Puppet's exit codes if it came to the end of the manifest: 2 stands for changes, 4 for failures.
  COMPLETE = [0, 2, 4, 6].freeze

  def initialize(directory, output, noop:)
    @directory = directory
    @output = output
    @noop = noop
    @begun = Process.clock_gettime(Process::CLOCK_MONOTONIC)
    @messages = Hash.new { |messages, path| messages[path] = [] }
    @errors = []
    @statuses = []
    @resources = []
  end

  # Keeps a message of Puppet's log.
  def add(message)
    kept = message.path ? @messages[message.path] : @errors
    return unless message.path || message.error?

    kept << message
    kept.shift if kept.size > MESSAGES_MAX
  end

  # Takes Puppet's own report. Puppet makes none if the manifest does not compile.
  def finished(report)
    @statuses = report.resource_statuses.values
    # Puppet would now write the report to a file as well. That takes minutes if there are many messages.
    Puppet::Transaction::Report.indirection.cache_class = nil
  end

  # Puppet could not be started. Returns the exit code.
  def broken(reason)
    finish('error', reason)
    3
  end

  # Prints the report. `code` is Puppet's exit code. Returns the exit code of this program.
  def print(code, is_stopped:)
    @resources = resources
    counts = STATES.map { |state| [state, @resources.count { |resource| resource[:state] == state }] }.to_h
    list('Failed:', 'failed')
    list('Skipped:', 'skipped')
    is_complete = COMPLETE.include?(code)
    if is_stopped
      finish('stopped', "Ended by a signal before everything was applied: #{summary(counts)}", counts)
      143
    elsif !is_complete && counts['changed'].zero? && counts['failed'].zero?
      finish('invalid', "Nothing was changed: #{reason}")
      1
    elsif !is_complete || code >= 4
      finish('failed', is_complete ? summary(counts) : "#{summary(counts)}. Puppet broke off: #{reason}", counts)
      counts['changed'].zero? ? 4 : 6
    else
      finish(%w[changed pending].find { |state| counts[state].positive? } || 'unchanged', summary(counts), counts)
      0
    end
  end

  private

  def reason
    error = @errors.first
    error ? "#{error.text}#{error.place}" : 'Puppet could not apply the manifest'
  end

  # Each catalog has some schedules and a filebucket that the manifest does not name.
  def built_in?(status)
    %w[Schedule Filebucket].include?(status.resource_type) && status.file.nil?
  end

  def resources
    found = @statuses.reject { |status| built_in?(status) }.map { |status| resource(status) }
    found.sort_by.with_index { |resource, index| [STATES.index(resource[:state]), index] }
  end

  def resource(status)
    messages = @messages[status.source_description]
    diffs, texts = messages.partition(&:diff?)
    {
      type: status.resource_type, title: status.title,
      file: status.file && Message.relative(status.file, @directory), line: status.line,
      state: state(status, messages), messages: texts.map { |message| cut(message.text) },
      diff: diffs.empty? ? nil : cut(diffs.map(&:text).join("\n")), seconds: status.evaluation_time&.round(2)
    }.compact
  end

  def state(status, messages)
    return 'failed' if status.failed || status.failed_to_restart
    return 'skipped' if status.skipped
    # Printing a message does not change the host.
    return 'unchanged' if status.resource_type == 'Notify'
    return 'changed' if status.changed || status.restarted

    @noop && (status.out_of_sync || messages.any?) ? 'pending' : 'unchanged'
  end

  def list(title, state)
    found = @resources.select { |resource| resource[:state] == state }
    return if found.empty?

    @output.line("\n#{title}")
    found.first(LIST_MAX).each { |resource| @output.line("  #{describe(resource)}") }
    @output.line("  and #{found.size - LIST_MAX} more") if found.size > LIST_MAX
  end

  def describe(resource)
    place = " (#{resource[:file]}:#{resource[:line]})" if resource[:file]
    reason = resource[:messages].last&.lines&.last&.chomp
    "#{resource[:type]}[#{resource[:title]}]#{place}#{": #{reason}" if reason}"
  end

  def summary(counts)
    total = counts.values.sum
    return 'The manifest has no resources' if total.zero?

    words = { 'pending' => 'would change' }
    parts = counts.reject { |_, count| count.zero? }.map { |state, count| "#{count} #{words.fetch(state, state)}" }
    "#{total} #{total == 1 ? 'resource' : 'resources'}: #{parts.join(', ')}"
  end

  def finish(status, summary, counts = {})
    seconds = (Process.clock_gettime(Process::CLOCK_MONOTONIC) - @begun).round(1)
    @output.line("\n#{summary} (#{seconds} s)")
    report = { version: 1, status: status, summary: cut(summary), seconds: seconds, counts: counts }
    report[:errors] = @errors.map do |error|
      { message: cut(error.text), file: error.file, line: error.line }.compact
    end
    @output.line("rscaler-report: #{JSON.generate(with_resources(report))}")
  end

  # Adds as many resources as there is space for.
  def with_resources(report)
    interesting = @resources.reject { |resource| resource[:state] == 'unchanged' }
    left = BYTES_MAX - JSON.generate(report).bytesize - 100
    shown = interesting.take_while { |resource| (left -= JSON.generate(resource).bytesize + 1).positive? }
    report.merge(resources: shown, omitted: interesting.size - shown.size)
  end

  def cut(text)
    return text if text.bytesize <= MESSAGE_BYTES_MAX

    "#{text.byteslice(0, MESSAGE_BYTES_MAX).scrub('')} [#{text.bytesize - MESSAGE_BYTES_MAX} more bytes]"
  end
end
