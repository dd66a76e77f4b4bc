# frozen_string_literal: true

# Applies the manifest in the directory ARGV[0]. It runs `puppet apply` in this process, so that output and report are made from
# Puppet's own objects.

require_relative 'faster_facts'
require_relative 'input'
require_relative 'lock'
require_relative 'log'
require_relative 'output'
require_relative 'report'
require_relative 'settings'
require_relative 'stop'

def load_puppet
  # All that is loaded here stays, so collecting garbage meanwhile only costs time.
  GC.disable
  require 'puppet'
  require 'puppet/util/command_line'
  GC.enable
end

# Sends Puppet's log and report to `log` and `report`.
def connect(log, report)
  Puppet::Util::Log.newdesttype(:rscaler) do
    match :rscaler
    define_method(:handle) { |entry| log.handle(entry) }
  end
  Puppet::Reports.register_report(:rscaler) do
    define_method(:process) { report.finished(self) }
  end
end

# Returns Puppet's exit code.
def apply(manifest, options)
  Puppet::Util::CommandLine.new('puppet', ['apply', *options, manifest]).execute
  0
rescue SystemExit => error
  error.status
end

directory = ARGV[0]
noop = ARGV.include?('noop')
diff = ARGV.include?('diff')
output = Output.new
Lock.new(output)
report = Report.new(directory, output, noop: noop)
begin
  load_puppet
  input = Input.new(directory)
  manifest = input.unpack
  options = Settings.write(directory, input.environment, noop: noop, diff: diff)
  Dir.chdir(input.environment.start)
  log = Log.new(directory, output, report)
  connect(log, report)
  FasterFacts.install
  stop = Stop.new(output)
  code = apply(manifest, options)
  log.flush
  exit report.print(code, is_stopped: stop.requested?)
rescue StandardError, LoadError => error
  exit report.broken(error.message)
end
