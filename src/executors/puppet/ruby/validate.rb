# frozen_string_literal: true

# Prints the syntax errors of the manifests, templates and data below the working directory, one in each line.

require 'erb'
require 'puppet'
require 'yaml'

MISTAKES_MAX = 100
# Puppet does not read these when it applies a manifest.
UNUSED = %r{(\A|/)(spec|tests|examples|plans|files|vendor)/}.freeze

def parse(path)
  case path
  when /\.pp\z/ then Puppet::Pops::Parser::EvaluatingParser.new.parse_file(path)
  when %r{(\A|/)templates/.*\.epp\z} then Puppet::Pops::Parser::EvaluatingParser::EvaluatingEppParser.new.parse_file(path)
  when %r{(\A|/)templates/.*\.erb\z} then RubyVM::InstructionSequence.compile(ERB.new(File.read(path), trim_mode: '-').src, 'template')
  when %r{(\A|/)(hiera\.yaml|(hiera)?data/.*\.e?ya?ml)\z} then YAML.parse_file(path)
  end
  nil
rescue Puppet::ParseErrorWithIssue => error
  "#{[path, error.line].compact.join(':')}: #{error.basic_message}"
rescue StandardError, SyntaxError => error
  "#{path}: #{error.message.lines.first.strip}"
end

Puppet.initialize_settings
Puppet.override(current_environment: Puppet::Node::Environment.create(:production, [])) do
  paths = Dir['**/*'].sort.select { |path| File.file?(path) && !path.match?(UNUSED) }
  puts(paths.lazy.map { |path| parse(path) }.reject(&:nil?).first(MISTAKES_MAX).map { |text| text.tr("\n", ' ')[0, 500] })
end
