//! Finds the text of an HTML page that CSS raises or lowers.

use std::collections::BTreeMap;

use super::runs::RunStyle;

/// Returns the position that a list of declarations gives to text.
fn position(declarations: &str) -> Option<RunStyle> {
    let mut values = declarations.rsplit(';').filter_map(|declaration| {
        let (property, value) = declaration.split_once(':')?;
        let is_position = ["vertical-align", "font-variant-position"]
            .iter()
            .any(|known| property.trim().eq_ignore_ascii_case(known));
        is_position.then(|| RunStyle::parse(&value.trim().to_lowercase()))
    });
    values.next()
}

#[derive(Default)]
pub(super) struct Positions {
    /// By selector. The forms `.class` and `name.class` are applied.
    rules: BTreeMap<String, RunStyle>,
    style_sheet: String,
    /// The name of the raised or lowered element, how many elements of that name are open in it and
    /// including it, and its position.
    open: Option<(String, usize, RunStyle)>,
}

impl Positions {
    pub(super) fn current(&self) -> Option<RunStyle> {
        self.open.as_ref().map(|open| open.2)
    }

    pub(super) fn push_style_sheet(&mut self, text: &str) {
        self.style_sheet.push_str(text);
    }

    /// Opens an inline element with these attributes.
    pub(super) fn start(&mut self, name: &str, style: &str, classes: &str) {
        if let Some((open, depth, _)) = &mut self.open {
            *depth += usize::from(open == name);
            return;
        }
        let by_class = |class: &str| {
            let selectors = [format!("{name}.{class}"), format!(".{class}")];
            selectors.iter().find_map(|selector| self.rules.get(selector).copied())
        };
        let found = position(style).or_else(|| classes.split_whitespace().find_map(by_class));
        self.open = found.filter(|it| *it != RunStyle::Plain).map(|it| (name.to_owned(), 1, it));
    }

    pub(super) fn end(&mut self, name: &str) {
        if let Some((open, depth, _)) = &mut self.open {
            *depth -= usize::from(open == name);
        }
        self.open.take_if(|open| open.1 == 0);
        for rule in std::mem::take(&mut self.style_sheet).replace("<!--", "").split('}') {
            let Some((selectors, declarations)) = rule.rsplit_once('{') else { continue };
            if let Some(found) = position(declarations).filter(|it| *it != RunStyle::Plain) {
                let selectors = selectors.rsplit("*/").next().unwrap_or_default();
                self.rules.extend(selectors.split(',').map(|it| (it.trim().to_owned(), found)));
            }
        }
    }

    /// Ends an element that lacks its end tag.
    pub(super) fn end_block(&mut self) {
        self.open = None;
    }
}
