//! The conditions, order and limit of a `basicsearch` (RFC 5323), and the matches that they select.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use api_http::present::item::media_type;
use api_ops::meta::query::dav::{Entry, fold_mount_name as fold, item_number};
use api_ops::meta::table::acl::Target;
use node_base::Timestamp;

use crate::dav::error::DavError;
use crate::dav::properties::{FOLDER_MEDIA_TYPE, reserved_name};
use crate::dav::xml::Element;

/// Operators in one search. Each is evaluated for every entry.
const OPERATORS_MAX: usize = 64;
const LITERAL_BYTES_MAX: usize = 255;
const ORDERS_MAX: usize = 3;
/// Results of one search, which is what the iOS app requests for its media view.
pub(super) const RESULTS_MAX: usize = 100_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Field {
    Name,
    MediaType,
    Modified,
    Created,
    Size,
    Number,
    Favorite,
}

/// Text is case-folded, and times are in seconds.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scalar {
    Number(i64),
    Text(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Condition {
    All(Vec<Self>),
    Any(Vec<Self>),
    Not(Box<Self>),
    IsFolder,
    /// With whether a lower, an equal and a higher value match.
    Compare(Field, [bool; 3], Scalar),
    Like(Field, Vec<Token>),
}

const EQUAL: [bool; 3] = [false, true, false];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Token {
    Character(char),
    AnyCharacter,
    AnyText,
}

fn invalid(cause: &str) -> DavError {
    DavError::bad_request(format!("The search is not supported: {cause}."))
}

impl Field {
    /// Parses the `prop` child of an operator or order.
    fn parse(parent: &Element) -> Result<Self, DavError> {
        let property = parent.child("prop").and_then(|list| list.elements().next());
        let property = property.ok_or_else(|| invalid("an operator or order has no property"))?;
        Ok(match reserved_name(&property.name).as_deref() {
            Some("d:displayname") => Self::Name,
            Some("d:getcontenttype") => Self::MediaType,
            Some("d:getlastmodified") => Self::Modified,
            Some("d:creationdate" | "nc:creation_time" | "nc:upload_time") => Self::Created,
            Some("d:getcontentlength" | "oc:size") => Self::Size,
            Some("oc:fileid") => Self::Number,
            Some("oc:favorite") => Self::Favorite,
            _ => return Err(invalid(&format!("{:.64} is not searchable", property.name.local))),
        })
    }

    fn literal(self, text: &str) -> Option<Scalar> {
        let number = match (self, text.trim()) {
            (Self::Name | Self::MediaType, _) => return Some(Scalar::Text(fold_text(text))),
            (Self::Favorite, "yes" | "true") => 1,
            (Self::Favorite, "no" | "false") => 0,
            (Self::Modified | Self::Created, time) if time.contains('T') => parse_seconds(time)?,
            (_, number) => number.parse().ok()?,
        };
        Some(Scalar::Number(number))
    }

    fn of(self, entry: &Entry, favorites: &BTreeSet<Target>) -> Option<Scalar> {
        let file = entry.file.as_ref();
        Some(match self {
            Self::Name => Scalar::Text(fold(&entry.name)),
            Self::MediaType => {
                let text = file.map(|file| media_type(&file.mime_type, &entry.name));
                Scalar::Text(text.unwrap_or(FOLDER_MEDIA_TYPE).to_ascii_lowercase())
            }
            Self::Modified => Scalar::Number(entry.modified_at.millis().max(0) / 1_000),
            Self::Created => Scalar::Number(entry.created_at.millis() / 1_000),
            Self::Size => Scalar::Number(file?.size.try_into().ok()?),
            Self::Number => Scalar::Number(item_number(entry.target?).try_into().ok()?),
            Self::Favorite => Scalar::Number(favorites.contains(&entry.target?).into()),
        })
    }
}

/// Drops the seconds of an offset. Time zones have them in the distant past, which is the lower
/// bound of an open range on iOS.
fn parse_seconds(text: &str) -> Option<i64> {
    let shortened = || text.rsplit_once(':')?.0.parse().ok();
    let time: Timestamp = text.parse().ok().or_else(shortened)?;
    Some(time.millis().div_euclid(1_000))
}

fn fold_text(text: &str) -> String {
    text.split('/').map(fold).collect::<Vec<_>>().join("/")
}

impl Condition {
    pub(super) const IS_FAVORITE: Self = Self::Compare(Field::Favorite, EQUAL, Scalar::Number(1));

    pub(super) fn name_contains(text: &str) -> Self {
        let mut pattern = vec![Token::AnyText];
        pattern.extend(fold_text(text).chars().map(Token::Character).chain([Token::AnyText]));
        Self::Like(Field::Name, pattern)
    }

    fn parse(element: &Element, count: &mut usize) -> Result<Self, DavError> {
        *count += 1;
        if *count > OPERATORS_MAX {
            return Err(invalid(&format!("it has more than {OPERATORS_MAX} operators")));
        }
        let mut operands =
            || element.elements().map(|it| Self::parse(it, count)).collect::<Result<Vec<_>, _>>();
        let accepted = match element.dav_name() {
            "where" | "and" => return Ok(Self::All(operands()?)),
            "or" => return Ok(Self::Any(operands()?)),
            "not" => return Ok(Self::Not(Box::new(Self::All(operands()?)))),
            "is-collection" => return Ok(Self::IsFolder),
            "like" => None,
            "eq" => Some(EQUAL),
            "lt" => Some([true, false, false]),
            "lte" => Some([true, true, false]),
            "gt" => Some([false, false, true]),
            "gte" => Some([false, true, true]),
            _ => return Err(invalid(&format!("{:.64} is not an operator", element.name.local))),
        };
        let field = Field::parse(element)?;
        let text = element.child("literal").map(Element::text);
        let text = text.filter(|text| text.len() <= LITERAL_BYTES_MAX);
        match (accepted, text.and_then(|text| field.literal(&text))) {
            (Some(accepted), Some(value)) => Ok(Self::Compare(field, accepted, value)),
            (None, Some(Scalar::Text(text))) => Ok(Self::Like(field, parse_pattern(&text))),
            _ => Err(invalid("a literal is missing, too long or of the wrong type")),
        }
    }

    /// Returns the value that a field has in every match, if the condition fixes it.
    pub(super) fn required(&self, wanted: Field) -> Option<i64> {
        match self {
            Self::All(operands) => operands.iter().find_map(|it| it.required(wanted)),
            Self::Compare(field, EQUAL, Scalar::Number(value)) if *field == wanted => Some(*value),
            _ => None,
        }
    }

    fn matches(&self, entry: &Entry, favorites: &BTreeSet<Target>) -> bool {
        match self {
            Self::All(operands) => operands.iter().all(|it| it.matches(entry, favorites)),
            Self::Any(operands) => operands.iter().any(|it| it.matches(entry, favorites)),
            Self::Not(operand) => !operand.matches(entry, favorites),
            Self::IsFolder => entry.file.is_none(),
            Self::Compare(field, accepted, literal) => {
                let order = field.of(entry, favorites).map(|value| value.cmp(literal));
                order.is_some_and(|it| accepted[usize::from(it.is_ge()) + usize::from(it.is_gt())])
            }
            Self::Like(field, pattern) => {
                let value = field.of(entry, favorites);
                matches!(value, Some(Scalar::Text(it)) if is_like(pattern, &it))
            }
        }
    }
}

fn parse_pattern(text: &str) -> Vec<Token> {
    let (mut characters, mut tokens) = (text.chars(), Vec::new());
    while let Some(character) = characters.next() {
        tokens.push(match character {
            '%' => Token::AnyText,
            '_' => Token::AnyCharacter,
            '\\' => Token::Character(characters.next().unwrap_or('\\')),
            other => Token::Character(other),
        });
    }
    tokens
}

/// Backtracks only to the last `%`, so the time is at most the product of the two lengths.
fn is_like(pattern: &[Token], text: &str) -> bool {
    let (mut tokens, mut rest, mut retry) = (pattern.iter(), text.chars(), None);
    loop {
        let is_match = match tokens.next() {
            Some(Token::AnyText) => {
                retry = Some((tokens.clone(), rest.clone()));
                true
            }
            Some(Token::AnyCharacter) => rest.next().is_some(),
            Some(Token::Character(wanted)) => rest.next() == Some(*wanted),
            None if rest.as_str().is_empty() => return true,
            None => false,
        };
        if !is_match {
            let Some((after, start)) = &mut retry else { return false };
            if start.next().is_none() {
                return false;
            }
            (tokens, rest) = (after.clone(), start.clone());
        }
    }
}

#[derive(Debug)]
pub(super) struct Criteria {
    pub(super) condition: Condition,
    /// Each with whether it is descending.
    pub(super) order: Vec<(Field, bool)>,
    pub(super) offset: usize,
    pub(super) limit: usize,
}

impl Criteria {
    pub(super) fn new(condition: Condition) -> Self {
        Self { condition, order: Vec::new(), offset: 0, limit: usize::MAX }
    }

    pub(super) fn parse(search: &Element) -> Result<Self, DavError> {
        let condition = search.child("where").map(|it| Condition::parse(it, &mut 0)).transpose()?;
        let mut criteria = Self::new(condition.unwrap_or(Condition::All(Vec::new())));
        for order in search.child("orderby").iter().flat_map(|list| list.elements()) {
            criteria.order.push((Field::parse(order)?, order.child("descending").is_some()));
        }
        if criteria.order.len() > ORDERS_MAX {
            return Err(invalid(&format!("it orders by more than {ORDERS_MAX} properties")));
        }
        for bound in search.child("limit").iter().flat_map(|list| list.elements()) {
            let count = bound.text().trim().parse().map_err(|_| invalid("a limit is no number"))?;
            match bound.name.local.as_str() {
                "nresults" if count > 0 => criteria.limit = count,
                "firstresult" => criteria.offset = count,
                _ => {}
            }
        }
        Ok(criteria)
    }
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SortKey {
    Ascending(Option<Scalar>),
    Descending(Reverse<Option<Scalar>>),
}

/// Keeps the first matches, in the search's order, of the entries that it is shown.
pub(super) struct Matches {
    criteria: Criteria,
    favorites: BTreeSet<Target>,
    first: BinaryHeap<(Vec<SortKey>, Option<Target>)>,
}

impl Matches {
    pub(super) fn new(criteria: Criteria, favorites: BTreeSet<Target>) -> Self {
        Self { criteria, favorites, first: BinaryHeap::new() }
    }

    pub(super) fn visit(&mut self, entry: &Entry) {
        let Criteria { condition, order, offset, limit } = &self.criteria;
        if !condition.matches(entry, &self.favorites) {
            return;
        }
        let keys = order.iter().map(|(field, is_descending)| match is_descending {
            true => SortKey::Descending(Reverse(field.of(entry, &self.favorites))),
            false => SortKey::Ascending(field.of(entry, &self.favorites)),
        });
        self.first.push((keys.collect(), entry.target));
        if self.first.len() > offset.saturating_add(*limit).min(RESULTS_MAX + 1) {
            self.first.pop();
        }
    }

    /// Returns `None` if there are more than [`RESULTS_MAX`] within the search's own limit.
    pub(super) fn finish(self) -> Option<Vec<Target>> {
        let sorted = Some(self.first).filter(|it| it.len() <= RESULTS_MAX)?.into_sorted_vec();
        Some(sorted.into_iter().skip(self.criteria.offset).filter_map(|it| it.1).collect())
    }
}

#[cfg(test)]
mod tests {
    use api_ops::meta::query::dav::EntryKind;
    use api_ops::meta::table::dav::Properties;
    use node_base::{PermissionSet, Timestamp};

    use super::{
        BTreeSet, Condition, Criteria, Entry, Field, Matches, RESULTS_MAX, Target, Token, is_like,
        parse_pattern,
    };

    fn by_definition(pattern: &[Token], text: &[char]) -> bool {
        match (pattern, text) {
            ([], _) => text.is_empty(),
            ([Token::AnyText, rest @ ..], _) => {
                (0..=text.len()).any(|skipped| by_definition(rest, &text[skipped..]))
            }
            (_, []) => false,
            ([Token::Character(wanted), ..], [first, ..]) if wanted != first => false,
            ([_, pattern @ ..], [_, text @ ..]) => by_definition(pattern, text),
        }
    }

    #[test]
    fn patterns_match_as_defined() {
        let mut matched = 0;
        for seed in 0..10_000_u32 {
            let random = node_base::sha256(&seed.to_le_bytes()).0;
            let draw = |bytes: &[u8], from: &[char]| -> Vec<char> {
                let chosen = bytes[1..].iter().take(usize::from(bytes[0] % 7));
                chosen.map(|byte| from[usize::from(*byte) % from.len()]).collect()
            };
            let pattern = String::from_iter(draw(&random, &['a', 'é', '%', '%', '_', '\\']));
            let (tokens, text) = (parse_pattern(&pattern), draw(&random[8..], &['a', 'é', '%']));
            let expected = by_definition(&tokens, &text);
            assert_eq!(is_like(&tokens, &String::from_iter(&text)), expected, "{pattern} {text:?}");
            matched += u32::from(expected);
        }
        assert!(matched > 1_000, "{matched}");
    }

    fn select(criteria: Criteria, seconds: &[u8]) -> Option<Vec<Target>> {
        let mut matches = Matches::new(criteria, BTreeSet::new());
        for (second, id) in seconds.iter().zip(0..) {
            matches.visit(&Entry {
                kind: EntryKind::Ordinary,
                target: Some(Target::Share(u128::into(id))),
                share: None,
                name: String::new(),
                mask: PermissionSet::READ,
                owner: None,
                created_at: Timestamp::default(),
                modified_at: Timestamp::from_millis(i64::from(*second) * 1_000),
                tag: 0,
                revision: 0,
                file: None,
                properties: Properties::default(),
            });
        }
        matches.finish()
    }

    #[test]
    fn a_page_is_a_slice_of_the_sorted_matches_and_is_never_cut_short() {
        for seed in 0..200_usize {
            let seconds = node_base::sha256(&seed.to_le_bytes()).0;
            let (offset, limit, order) = (seed % 35, 1 + seed % 9, vec![(Field::Modified, true)]);
            let mut sorted: Vec<(u8, u128)> = seconds.iter().map(|it| !it).zip(0..).collect();
            sorted.sort_unstable();
            let page = sorted.iter().skip(offset).take(limit).map(|it| Target::Share(it.1.into()));
            let criteria = Criteria { condition: Condition::IsFolder, order, offset, limit };
            assert_eq!(select(criteria, &seconds), Some(page.collect()), "seed {seed}");
        }
        assert_eq!(select(Criteria::new(Condition::IsFolder), &vec![0; RESULTS_MAX + 1]), None);
    }
}
