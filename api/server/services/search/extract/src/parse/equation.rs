//! Writes the structure of Office equations (OMML, ECMA-376) into their text. A reader that only
//! joins the runs would otherwise turn 10³ into `103`, and ½ into `12`.

/// An element, the text before and after it, and whether several terms in it need parentheses.
const STRUCTURES: [(&str, &str, &str, bool); 7] = [
    ("m:sup", "^", " ", true),
    ("m:sub", "_", " ", true),
    ("m:num", " ", "", true),
    ("m:den", "/", " ", true),
    ("m:rad", "√", " ", true),
    ("m:deg", "[", "]", false),
    ("m:d", "(", ")", false),
];

/// An open element of [`STRUCTURES`].
struct Open {
    /// The index of the piece that takes the text before it.
    slot: usize,
    has_text: bool,
    has_terms: bool,
}

fn run(text: &str) -> String {
    format!("<m:r><m:t xml:space=\"preserve\">{text}</m:t></m:r>")
}

/// Returns the part with a run for each operator, or `None` if it has no equation.
pub(super) fn with_operators(xml: &str) -> Option<String> {
    if !xml.contains("<m:oMath") {
        return None;
    }
    let (mut pieces, mut open) = (vec![String::new()], Vec::<Open>::new());
    for piece in xml.split_inclusive('>') {
        let (text, tag) = piece.rsplit_once('<').unwrap_or((piece, ""));
        let name = tag.trim_start_matches('/').trim_end_matches('>');
        let structure = STRUCTURES.into_iter().find(|structure| structure.0 == name);
        if let Some(inner) = open.last_mut().filter(|_| tag == "/m:t>") {
            let term = text.trim_start_matches(|c| !inner.has_text && matches!(c, '-' | '−'));
            inner.has_terms |= term.contains(|c: char| !c.is_alphanumeric() && c != '.');
            inner.has_text |= !text.is_empty();
        }
        let mut added = piece.to_owned();
        match structure {
            Some(_) if !tag.starts_with('/') => {
                open.push(Open { slot: pieces.len(), has_text: false, has_terms: false });
                pieces.last_mut()?.push_str(piece);
                pieces.extend([String::new(), String::new()]);
                continue;
            }
            Some((_, before, after, groups)) => {
                if let Some(closed) = open.pop().filter(|closed| closed.has_text) {
                    let (left, right) =
                        if groups && closed.has_terms { ("(", ")") } else { ("", "") };
                    pieces[closed.slot] = run(&format!("{before}{left}"));
                    added.insert_str(0, &run(&format!("{right}{after}")));
                    if let Some(outer) = open.last_mut() {
                        (outer.has_text, outer.has_terms) = (true, true);
                    }
                }
            }
            None => {}
        }
        pieces.last_mut()?.push_str(&added);
    }
    Some(pieces.concat())
}
