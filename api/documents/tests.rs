#![allow(clippy::unwrap_used)]

use proptest::prelude::*;
use rscaler_model::Kind;
use serde::Deserialize;
use serde_json::{Value, json};

use super::*;
use rscaler_types::UniqueFields;

fn read(bytes: impl AsRef<[u8]>) -> Result<Vec<Value>, Error> {
    Ok(parse(&decode(bytes.as_ref())?)?.iter().map(Node::to_document).collect())
}

/// What `serde_norway` makes of a text, which knows no kinds.
fn by_serde(text: &str) -> Option<Vec<Value>> {
    let mut all = Vec::new();
    for document in serde_norway::Deserializer::from_str(text) {
        match UniqueFields::deserialize(document).ok()?.0 {
            Value::Null => {}
            Value::Array(items) => all.extend(items),
            value => all.push(value),
        }
    }
    Some(all)
}

const COMMAND: &str = "kind: action\ntype: command";
const TRIGGER: &str = "kind: trigger";

#[test]
fn typed_forms_equal_their_clean_twins() {
    for (head, typed, clean) in [
        ("kind: cluster", "description:\nlabels: ~", ""),
        ("kind: cluster", "name: 1.10\ndescription: 2026", "name: '1.10'\ndescription: '2026'"),
        (
            "kind: cluster",
            "labels: {a: 1.10, b: 007, c: yes, d: 0x10, e: 1e3, f: True, g: +1, h: .inf, 1.10: -0, j: }",
            "labels: {a: '1.10', b: '007', c: 'yes', d: '0x10', e: '1e3', f: 'True', g: '+1', h: '.inf', '1.10': '-0', j: ''}",
        ),
        ("kind: cluster", r#"description: "\ud83d\uDE80 \\ud83d\\ude80""#, r"description: 🚀 \ud83d\ude80"),
        (
            "kind: cluster",
            "description: @team's\nname: \\ud83d\\ude80",
            "description: \"@team's\"\nname: '\\ud83d\\ude80'",
        ),
        ("kind: node", "port: '22'\njvms: app\npeer_labels:", "port: 22\njvms: [app]"),
        ("kind: node", "port: 0x16\nhostname: 10.10", "port: 22\nhostname: '10.10'"),
        ("kind: scaling-policy", "min: 0.0\nmax: 1e1", "min: 0\nmax: 10"),
        ("kind: file", "content_base64: !!binary aGk=", "content_base64: aGk="),
        ("kind: secret", "value: 123456789012345678901234567890", "value: '123456789012345678901234567890'"),
        (
            "kind: counter\ntype: jmx",
            "clusters: web\nrate: On\nkey: 200\nunit:",
            "clusters: [web]\nrate: true\nkey: '200'",
        ),
        (COMMAND, "script: true\nsudo: yes\nenv:\nargs:\nretry:", "script: 'true'\nsudo: true"),
        (
            COMMAND,
            "sudo: 'NO'\nargs: [1.10, false]\nenv: {A: 1.0}",
            "sudo: false\nargs: ['1.10', 'false']\nenv: {A: '1.0'}",
        ),
        (
            COMMAND,
            "args: {secret: 7}\nretry: {on: lost, backoff: }",
            "args: [{secret: '7'}]\nretry: {on: [lost]}",
        ),
        (
            COMMAND,
            "parameters: {name: v, default: 1.10, choices: [1.10, 2], required: y}",
            "parameters: [{name: v, default: '1.10', choices: ['1.10', '2'], required: true}]",
        ),
        ("kind: action\ntype: email", "to: ops@example.com", "to: [ops@example.com]"),
        ("kind: action\ntype: copy", "to: /etc/app\nmode: 644", "to: /etc/app\nmode: '644'"),
        (
            TRIGGER,
            "when: {counter: c, instance: 0, threshold: 4.50}\nenabled: off\nnotify: mail",
            "when: [{counter: c, instance: '0', threshold: 4.5}]\nenabled: false\nnotify: [mail]",
        ),
        (
            TRIGGER,
            "steps: {with: {v: 1.10, b: True, c: yes}, target: {nodes: web*, labels: {v: 1.10}}}",
            "steps: [{with: {v: '1.10', b: true, c: 'yes'}, target: {nodes: [web*], labels: {v: '1.10'}}}]",
        ),
        (
            "kind: scaling-policy",
            "rules: [{type: forecast, act: yes, ahead: }, {type: step, add: 2, remove: 50%}]",
            "rules: [{type: forecast, act: true}, {type: step, add: 2, remove: '50%'}]",
        ),
        (
            "kind: user",
            "grants: {clusters: web, terminals: no}",
            "grants: [{clusters: [web], terminals: false}]",
        ),
        (
            "kind: ec2-profile",
            "launch_template_version: 3\ninstance_type: t3",
            "launch_template_version: '3'\ninstance_type: t3",
        ),
        (
            COMMAND,
            "labels: &a {a: 1.10, b: x}\nenv: {b: y, <<: *a}",
            "labels: {a: '1.10', b: x}\nenv: {a: '1.10', b: y}",
        ),
        (COMMAND, "<<: [{sudo: yes}, {sudo: no, <<: {args: a}}]", "sudo: true\nargs: [a]"),
        (COMMAND, "args: [&a x, &a y, &b z, *a]", "args: [x, y, z, y]"),
        // These are left for the strict reading to refuse, because they might mean something else.
        (
            COMMAND,
            "args: -l -a\nsudo: maybe\nenv: {A: null}\nsudoo:",
            "args: -l -a\nsudo: maybe\nenv: {A: null}\nsudoo:",
        ),
        ("kind: node", "jvms: a,b\nport: 022", "jvms: 'a,b'\nport: '022'"),
        (
            TRIGGER,
            "steps: [{target: {labels: }, with: {v: }}]",
            "steps: [{target: {labels: ~}, with: {v: ~}}]",
        ),
        ("kind: user", "grants: [{clusters: , labels: a}]", "grants: [{clusters: ~, labels: a}]"),
        ("kind: cluster", "labels: {<<: x}", "labels: {'<<': x}"),
    ] {
        let clean = by_serde(&format!("{head}\n{clean}")).unwrap();
        assert_eq!(read(format!("{head}\n{typed}")).unwrap(), clean, "{typed}");
        assert_eq!(read(json!(clean).to_string()).unwrap(), clean, "a second reading changes {typed}");
    }
}

#[test]
fn json_keeps_its_numbers_as_typed() {
    let text = "{\"kind\": \"cluster\",\n\t\"labels\"\n: {\"a\": 1.10, \"b\": 1E3, \"c\": true, \"\\\"\": \"\\ud83d\\ude80\u{85}\\\\\"}}";
    let labels = json!({"a": "1.10", "b": "1E3", "c": "true", "\"": "🚀\u{85}\\"});
    let cluster = json!({"kind": "cluster", "labels": labels});
    assert_eq!(read(format!("{text}{text}")).unwrap(), [cluster.clone(), cluster]);
}

#[test]
fn a_patch_keeps_its_nulls_and_has_the_type_of_its_object() {
    let patch = parse_json_body(br#"{"to": "a@b.example", "labels": {"a": null, "b": 1.10}, "retry": null}"#);
    assert_eq!(
        patch.unwrap().to_patch(Kind::Action, &json!({"type": "email"})),
        json!({"to": ["a@b.example"], "labels": {"a": null, "b": "1.10"}, "retry": null})
    );
}

#[test]
fn files_are_read_as_editors_save_them() {
    for text in [
        "# Año\n---\nkind: file\ncontent: |\n  ñ\n  🚀\n",
        "{\"kind\": \"file\",\n\"content\": \"ñ\\n🚀\\n\"}\n",
    ] {
        let expected = [json!({"kind": "file", "content": "ñ\n🚀\n"})];
        for text in [text.to_string(), format!("\u{feff}{text}"), text.replace('\n', "\r\n")] {
            assert_eq!(read(&text).unwrap(), expected, "{text:?}");
        }
    }
}

#[test]
fn each_document_may_begin_with_a_byte_order_mark() {
    let joined = "\u{feff}---\na: b\n\u{feff}---\nc: d";
    assert_eq!(read(joined).unwrap(), [json!({"a": "b"}), json!({"c": "d"})]);
}

#[test]
fn mistakes_are_reported_with_their_line_and_what_would_be_right() {
    let mistakes: [(&[u8], &str); 12] = [
        (b"a: b\nc: A\xf1o", "line 2 is in another encoding: save the file as UTF-8"),
        (b"a: b\nc: \x01", "control characters are not allowed at line 2"),
        (b"a:\n\tb: c", "line 2 column 1, while scanning for the next token: indent with spaces"),
        (b"cron: */5 * * * *", "put text that begins with * in quotes"),
        (b"content: !!binary aGk=", "`!!binary` at line 1 column 10 is not decoded"),
        (b"op: >=", "put text that begins with > in quotes"),
        (b"op: !=", "put text that begins with ! in quotes"),
        (b"body: {{ name }}", "put text that begins with { or [ in quotes"),
        (
            b"a: &a b\n---\nc: *a",
            "line 3 column 4: put text that begins with * in quotes; an anchor holds until",
        ),
        (b"<<: {a: b}\n<<: {c: d}", "write `<<: [*first, *second]`"),
        (br#"{"a": "\ud83d"}"#, "line 1 column 7 has half of a surrogate pair"),
        (br#"a: "\ud83d""#, "invalid Unicode character escape"),
    ];
    for (text, message_part) in mistakes {
        let error = read(text).unwrap_err().to_string();
        assert!(error.contains(message_part), "{message_part}: {error}");
    }
}

#[test]
fn an_odd_space_is_named_with_its_line_if_it_is_the_cause() {
    for (text, line) in [
        ("kind: node\nname:~a\n\nport: 22\n", 2),
        ("kind:~node\nname: a\n", 1),
        ("# a\nkind:~node\nname:~a\n", 2),
        ("kind: node\nname~: a\n", 2),
        ("kind: node\nlabels:\n~~a: b\n", 3),
        ("kind: node\nlabels:~\n  a: b\n", 2),
        ("script: |\n  echo a:~b\nname:~a\nsudo:~true\nkind: action\n", 3),
        ("cron: @daily\nname:~a\nkind: schedule\n", 2),
    ] {
        for (space, name) in
            [("\u{a0}", "a no-break space (U+00A0)"), ("\u{3000}", "a special space (U+3000)")]
        {
            let error = read(text.replace('~', space)).unwrap_err().to_string();
            assert!(error.starts_with(&format!("line {line} has {name}")), "{text:?}: {error}");
        }
    }
    assert_eq!(read("a: 5\u{a0}kB").unwrap(), [json!({"a": "5\u{a0}kB"})]);
    assert!(matches!(read("a: 5\u{a0}kB\nb: [c"), Err(Error::Syntax(..))));
}

/// Nine levels, each of which has the one before it ten times, in the place of `%`.
fn bomb(level: &str) -> String {
    let line =
        |at: usize| format!("a{at}: &a{at} {}\n", level.replace('%', &format!("*a{},", at - 1).repeat(10)));
    format!("a0: &a0 {{x: y}}\n{}", (1..10).map(line).collect::<String>())
}

/// Each error names a place near the start, so the rest was not parsed.
#[test]
fn endless_texts_are_refused_where_they_exceed_a_limit() {
    let many = |part: &str| part.repeat(100_000);
    for (text, message_part) in [
        (many("["), "32 deep at line 1 column 33"),
        (many("[") + &many("]"), "32 deep at line 1 column 33"),
        (many("{"), "32 deep at line 1 column 33"),
        (many("[\n"), "32 deep at line 33"),
        (many("[\"]\","), "32 deep at line 1 column 161"),
        (many("- "), "32 deep at line 1 column 65"),
        (many("? "), "32 deep at line 1 column 65"),
        (format!("a: @b\nc: {}", many("[")), "32 deep at line 2"),
        (
            (1..100).fold("- &0 a\n".to_string(), |text, at| format!("{text}- &{at} [*{}]\n", at - 1)),
            "32 deep at line 33",
        ),
        (bomb("[%]"), "the aliases up to line 7"),
        (
            bomb("{<<: [%]}").replace("{x: y}", &format!("{{x: [{}]}}", "y,".repeat(20_000))),
            "the aliases up to line 6",
        ),
        (format!("[&a {}, {}]", many("a"), many("*a,")), "or 64 MiB"),
        (many("%TAG !a! b\n"), "`%TAG`"),
    ] {
        let error = read(&text).unwrap_err().to_string();
        assert!(error.contains(message_part), "{}: {error}", &text[..20]);
    }
}

#[test]
fn brackets_in_texts_are_not_counted() {
    let brackets = "[{".repeat(1000);
    for form in ["|-\n  %", "'%'", "\"%\"", "x # %"] {
        let found = read(format!("content: {}", form.replace('%', &brackets))).unwrap();
        assert_eq!(found, [json!({"content": if form.contains('#') { "x" } else { brackets.as_str() }})]);
    }
}

proptest! {
    #[test]
    fn texts_mean_what_they_mean_to_serde(text in r#"([ab@ñ'"\[\]{},#|>?]|: |- |\n|\n  |\r\n| |\n---\n|!!str |null|\\n){0,16}"#) {
        let found = read(&text);
        if let Some(expected) = by_serde(&text) {
            prop_assert_eq!(found, Ok(expected));
        }
    }

    #[test]
    fn any_text_comes_back_from_yaml_and_json(text in r"(?s)(.|[ \t\n\r#:'0.e-]|\x{85}|\x{2028}|\x{feff}){0,12}") {
        let file = json!({"kind": "file", "content": text});
        for written in [serde_norway::to_string(&file).unwrap(), file.to_string()] {
            prop_assert_eq!(read(written), Ok(vec![file.clone()]));
        }
    }
}
