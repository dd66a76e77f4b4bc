# frozen_string_literal: true

# Ends the run on a signal: the resource that is being applied is ended, the others are not begun, and the report tells what was
# done.
class Stop
  # The control plane kills the run 4 s after the signal.
  TIMEOUT = 2.5
  # If these are ended in the middle, the host's packages are left broken.
  PACKAGE_MANAGERS = /\A(apt|aptitude|dpkg|dnf|yum|rpm|zypper)/.freeze

  def initialize(output)
    @output = output
    # The shell starts its background processes with this signal ignored, and what the manifest starts would inherit that.
    Signal.trap('QUIT', 'DEFAULT')
    %w[TERM HUP INT].each { |signal| Signal.trap(signal) { Thread.new { stop } unless requested? } }
  end

  def requested?
    @requested == true
  end

  private

  def stop
    @requested = true
    Puppet::Application.stop!
    signal('TERM')
    sleep TIMEOUT
    signal('KILL')
    sleep 0.5
    @output.line('Ended on request. What was being done may not be complete')
    exit!(143)
  end

  # Puppet starts each command in a session of its own, so the signal that reached this process did not reach them.
  def signal(name)
    processes = Dir['/proc/[0-9]*/stat'].map { |path| stat(path) }.compact
    sessions = processes.select { |one| one[:parent] == Process.pid }.map { |one| one[:session] } - [Process.getsid]
    sessions.uniq.each do |session|
      members = processes.select { |one| one[:session] == session }
      if members.any? { |one| one[:name].match?(PACKAGE_MANAGERS) }
        @output.line('A package manager is left to finish its work') if name == 'TERM'
      else
        members.each { |one| kill(name, one[:pid]) }
      end
    end
  end

  def kill(name, pid)
    Process.kill(name, pid)
  rescue Errno::ESRCH
    # It has ended by itself.
  end

  def stat(path)
    pid, name, rest = File.read(path).match(/\A(\d+) \((.*)\) (.*)/m).captures
    _state, parent, _group, session = rest.split
    { pid: pid.to_i, name: name, parent: parent.to_i, session: session.to_i }
  rescue SystemCallError
    nil
  end
end
