//! UTF-7 (RFC 2152), in which WOPI sends file names.

/// Returns `None` for text that is not valid UTF-7.
pub(super) fn decode(text: &str) -> Option<String> {
    let (mut decoded, mut rest) = (String::new(), text);
    while let Some((direct, shifted)) = rest.split_once('+') {
        decoded.push_str(direct);
        let sextets: Vec<u32> = shifted.bytes().map_while(sextet).collect();
        if sextets.is_empty() {
            decoded.push('+');
        }
        let (mut units, mut bits, mut count) = (Vec::new(), 0_u32, 0);
        for value in &sextets {
            (bits, count) = ((bits << 6) | value, count + 6);
            if count >= 16 {
                count -= 16;
                units.push(u16::try_from(bits >> count).ok()?);
                bits &= (1 << count) - 1;
            }
        }
        if count >= 6 || bits != 0 {
            return None;
        }
        decoded.push_str(&String::from_utf16(&units).ok()?);
        rest = &shifted[sextets.len()..];
        rest = rest.strip_prefix('-').unwrap_or(rest);
    }
    Some(decoded + rest)
}

fn sextet(byte: u8) -> Option<u32> {
    const ALPHABET: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    u32::try_from(ALPHABET.iter().position(|letter| *letter == byte)?).ok()
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD_NO_PAD;
    use proptest::prelude::proptest;

    use super::decode;

    #[test]
    fn shifted_and_direct_text() {
        for (text, expected) in [
            ("plan.docx", Some("plan.docx")),
            ("+ANw-bersicht.odt", Some("Übersicht.odt")),
            ("caf+AOk.odt", Some("café.odt")),
            ("C+-+-", Some("C++")),
            ("+2D0-", None),
            ("a+b", None),
        ] {
            assert_eq!(decode(text).as_deref(), expected, "{text}");
        }
    }

    proptest! {
        #[test]
        fn encoded_text_decodes_and_no_text_panics(text in ".{1,40}") {
            let _ = decode(&text);
            let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
            assert_eq!(decode(&format!("+{}-", STANDARD_NO_PAD.encode(bytes))), Some(text));
        }
    }
}
