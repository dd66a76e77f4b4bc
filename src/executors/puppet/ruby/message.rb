# frozen_string_literal: true

# One message of Puppet's log, in the words that are shown.
class Message
  BYTES_MAX = 64 << 10
  # The source of a message is the path of its resource, perhaps with a property: `/Stage[main]/Main/File[/etc/motd]/content`.
  SOURCE = %r{\A(?<path>(?:.*/)?(?<resource>\p{Lu}[\w:]*\[.*\]))(?:/(?<property>\w+))?\z}m.freeze
  PLACE = / \((?:file: (?<file>[^()]*?), )?line: (?<line>\d+)(?:, column: \d+)?\)(?: on node \S+)?/.freeze
  LEVELS = { info: :progress, debug: :progress, notice: :notice, warning: :warning }.freeze
  NOISE = Regexp.union(
    /\A(Compiled catalog for |Applied catalog in |Skipping because of failed dependencies)/,
    # Facter looks for the kind of the container. In some containers, not even root can read this file.
    %r{\APermission denied @ \w+ - /proc/1/environ}
  ).freeze

  attr_reader :path, :resource, :file, :line, :text

  def initialize(log, directory)
    @level = LEVELS.fetch(log.level, :error)
    # If a fact can't be found out, the manifest may not need it.
    @level = :warning if log.source == 'Facter' && @level == :error
    source = SOURCE.match(log.source) || {}
    @path = source[:path]
    @resource = source[:resource]
    @text = reword(clean(log.message.to_s, directory), source[:property])
    @file = log.file && Message.relative(log.file, directory)
    @line = log.line
    take_place
  end

  # Paths begin with the name of the manifest, module or data file, or at the root of the project.
  def self.relative(text, directory)
    text.gsub(%r{#{Regexp.escape(directory)}/(manifest|modules|hiera|code/environments/production)/}, '')
  end

  %i[progress notice warning error].each do |level|
    define_method("#{level}?") { @level == level }
  end

  def diff?
    @text.start_with?('--- ')
  end

  # Whether the message only repeats what the summary or other messages say.
  def noise?
    return true if @text.empty? || @text.match?(NOISE)
    return @text.match?(/\A(defined 'message' as|message: would change) /) if @resource&.start_with?('Notify[')

    @resource&.match?(/\A(Class|Stage)\[/) && @text.match?(/\A(Would have t|T)riggered /)
  end

  # Where in the action's files the cause is.
  def place
    " (#{[@file, @line].compact.join(':')})" if @file
  end

  private

  def clean(text, directory)
    text = Message.relative(text.scrub('?'), directory).gsub(/\e\[[\d;]*[A-Za-z]/, '').strip
    more = text.bytesize - BYTES_MAX
    more.positive? ? "#{text.byteslice(0, BYTES_MAX).scrub('')}\n[#{more} more bytes]" : text
  end

  def reword(text, property)
    text = text.gsub(/(\{\w+\}\h{8})\h{24,}/, '\1...')
               .sub(/\nWrapped exception:\n.*\z/m, '')
               .sub(/\Achange from .*? to .*? failed: /m, '')
               .sub(/\Acurrent_value (.*), should be (.*) \(noop\)\z/m, 'would change from \1 to \2')
               .sub(/\A(\w+) changed (.*) to (.*) \(noop\)\z/m, '\1: would change from \2 to \3')
               .sub(/\ADependency (.*) has failures: true\z/m, 'skipped, because \1 failed')
               .sub(/\A--- (\S+)\t.*\n\+\+\+ .*$/, "--- \\1\n+++ \\1")
    property && text.start_with?('would change from ') ? "#{property}: #{text}" : text
  end

  # Many messages end with the place that is also in the log entry. It is shown only once.
  def take_place
    found = PLACE.match(@text) or return
    @file ||= found[:file]
    @line ||= found[:line].to_i
    @text = @text.sub(PLACE, '') if @line == found[:line].to_i
  end
end
