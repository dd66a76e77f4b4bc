//! Spells Latin letters in ASCII, for names that are made from the texts of other tools.

/// Each spelling, with the lower-case letters that get it.
const SPELLINGS: &[(&str, &str)] = &[
    ("a", "àáâãäåāăąǎǟǡǻȁȃȧḁạảấầẩẫậắằẳẵặ"),
    ("ae", "æ"),
    ("b", "ḃḅḇ"),
    ("c", "çćĉċčḉ"),
    ("d", "ďḋḍḏḑḓðđ"),
    ("e", "èéêëēĕėęěȅȇȩḕḗḙḛḝẹẻẽếềểễệ"),
    ("f", "ḟ"),
    ("g", "ĝğġģǧǵḡ"),
    ("h", "ĥȟḣḥḧḩḫẖħ"),
    ("i", "ìíîïĩīĭįǐȉȋḭḯỉịı"),
    ("j", "ĵǰ"),
    ("k", "ķǩḱḳḵ"),
    ("l", "ĺļľḷḹḻḽłŀ"),
    ("m", "ḿṁṃ"),
    ("n", "ñńņňǹṅṇṉṋ"),
    ("o", "òóôõöōŏőơǒǫǭȍȏȫȭȯȱṍṏṑṓọỏốồổỗộớờởỡợø"),
    ("oe", "œ"),
    ("p", "ṕṗ"),
    ("r", "ŕŗřȑȓṙṛṝṟ"),
    ("s", "śŝşšșṡṣṥṧṩ"),
    ("ss", "ß"),
    ("t", "ţťțṫṭṯṱẗŧ"),
    ("th", "þ"),
    ("u", "ùúûüũūŭůűųưǔǖǘǚǜȕȗṳṵṷṹṻụủứừửữự"),
    ("v", "ṽṿ"),
    ("w", "ŵẁẃẅẇẉẘ"),
    ("x", "ẋẍ"),
    ("y", "ýÿŷȳẏẙỳỵỷỹ"),
    ("z", "źżžẑẓẕ"),
];

/// The text in lower case and without accents: `Köln` becomes `koln`. Letters of other scripts stay.
pub fn lowercase_without_accents(text: &str) -> String {
    let mut plain = String::new();
    for c in text.chars().flat_map(char::to_lowercase) {
        match c {
            _ if c.is_ascii() => plain.push(c),
            // macOS writes an accent as a character of its own, after its letter.
            '\u{300}'..='\u{36f}' => {}
            _ => match SPELLINGS.iter().find(|(_, letters)| letters.contains(c)) {
                Some((spelling, _)) => plain.push_str(spelling),
                None => plain.push(c),
            },
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::lowercase_without_accents;

    #[test]
    fn latin_letters_lose_their_accents() {
        for (text, plain) in [
            ("Köln", "koln"),
            ("Ko\u{308}ln", "koln"),
            ("ŁÓDŹ, Straße", "lodz, strasse"),
            ("İzmir, Hà Nội", "izmir, ha noi"),
            ("Диски", "диски"),
        ] {
            assert_eq!(lowercase_without_accents(text), plain);
        }
    }
}
