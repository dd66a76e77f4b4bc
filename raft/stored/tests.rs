//! What does not compile. `rscaler-model` tests the code that is generated.

fn error(counts: &str, item: &str) -> Option<String> {
    super::expand(counts.parse().unwrap(), item.parse().unwrap()).err().map(|error| error.to_string())
}

#[test]
fn a_forgotten_level_does_not_compile() {
    for (counts, item, expected) in [
        ("fields = 1", "struct S { a: u32, MARK b: u32 }", "`S` is stored with 1 fields, but has 2"),
        ("variants = 1", "enum E { A, MARK B(u32) }", "`E` is stored with 1 variants, but has 2"),
        ("variants = 1, fields = 1", "enum E { A { a: u32, MARK b: u32 } }", "`E` is stored with 1 fields"),
        ("", "enum E { #[since(4, fields = 1)] A { a: u32, MARK b: u32 } }", "`A` is stored with 1 fields"),
    ] {
        assert_eq!(error(counts, &item.replace("MARK", "#[since(11)]")), None, "{item}");
        let message = error(counts, &item.replace("MARK", "")).unwrap();
        assert!(message.starts_with(expected), "{message}");
    }
}

#[test]
fn a_released_field_can_neither_go_nor_get_a_tag() {
    for item in ["struct S { a: u32 }", "struct S { a: u32, #[since(11)] b: u32 }"] {
        assert!(error("fields = 2", item).unwrap().contains("but has 1"), "{item}");
    }
}

#[test]
fn a_tag_that_could_be_taken_for_data_is_refused() {
    for first in ["a: f64,", "a: [u8; 32],", ""] {
        let message = error("fields = 1", &format!("struct S {{ {first} #[since(11)] b: u32 }}")).unwrap();
        assert!(message.starts_with("tags need a first field"), "{message}");
    }
}
