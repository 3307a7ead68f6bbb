//! Parses and evaluates filters (RFC 7644, section 3.4.2.2), and parses the paths of PATCH.

use std::cmp::Ordering;

use node_base::Timestamp;
use serde_json::Value;

use super::schema::{self, Attribute, AttributePath, Kind, Schema};

/// The longest filter or path, in bytes.
const LENGTH_MAX: usize = 4_096;
/// The deepest nesting of parentheses and brackets.
const DEPTH_MAX: usize = 16;

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Filter {
    Or(Vec<Filter>),
    And(Vec<Filter>),
    Not(Box<Filter>),
    Present(AttributePath),
    Compare(AttributePath, Operator, Operand),
    /// One entry of a list matches the inner filter.
    Entry(AttributePath, Box<Filter>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Equal,
    Contains,
    StartsWith,
    EndsWith,
    Greater,
    GreaterOrEqual,
    Less,
    LessOrEqual,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Operand {
    Text(String),
    Boolean(bool),
    Time(Timestamp),
}

/// What a PATCH operation changes: an attribute or, in a list, some entries or a part of them.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Target {
    pub(super) path: AttributePath,
    pub(super) filter: Option<Filter>,
    pub(super) sub: Option<&'static Attribute>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{cause} at byte {at}")]
pub(super) struct SyntaxError {
    cause: String,
    at: usize,
}

struct Parser<'a> {
    text: &'a str,
    rest: &'a str,
    depth: usize,
}

impl Filter {
    pub(super) fn parse(schema: Schema, text: &str) -> Result<Self, SyntaxError> {
        let mut parser = Parser::new(text)?;
        let filter = parser.disjunction(schema)?;
        parser.finish()?;
        Ok(filter)
    }

    pub(super) fn matches(&self, resource: &Value) -> bool {
        match self {
            Self::Or(filters) => filters.iter().any(|filter| filter.matches(resource)),
            Self::And(filters) => filters.iter().all(|filter| filter.matches(resource)),
            Self::Not(filter) => !filter.matches(resource),
            Self::Present(path) => any_value(resource, path, &|value| !value.is_null()),
            Self::Compare(path, operator, operand) => {
                let is_exact = path.last().is_some_and(|attribute| attribute.is_case_exact);
                any_value(resource, path, &|value| operand.matches(*operator, value, is_exact))
            }
            Self::Entry(path, filter) => any_value(resource, path, &|entry| filter.matches(entry)),
        }
    }

    /// Returns the attributes that every match has, with their values.
    pub(super) fn equalities(&self) -> Vec<(&'static str, &Operand)> {
        match self {
            Self::And(filters) => filters.iter().flat_map(Self::equalities).collect(),
            Self::Compare(path, Operator::Equal, operand) if path.len() == 1 => {
                vec![(path[0].name, operand)]
            }
            _ => Vec::new(),
        }
    }

    /// Returns whether the result depends on this top-level attribute.
    pub(super) fn mentions(&self, name: &str) -> bool {
        match self {
            Self::Or(filters) | Self::And(filters) => filters.iter().any(|f| f.mentions(name)),
            Self::Not(filter) => filter.mentions(name),
            Self::Present(path) | Self::Compare(path, ..) | Self::Entry(path, _) => {
                path.first().is_some_and(|attribute| attribute.name == name)
            }
        }
    }
}

fn any_value(value: &Value, path: &[&Attribute], test: &dyn Fn(&Value) -> bool) -> bool {
    match (value, path) {
        (Value::Array(entries), _) => entries.iter().any(|entry| any_value(entry, path, test)),
        (_, []) => test(value),
        (_, [first, rest @ ..]) => {
            value.get(first.name).is_some_and(|value| any_value(value, rest, test))
        }
    }
}

impl Operator {
    fn accepts(self, order: Ordering) -> bool {
        match self {
            Self::Equal => order.is_eq(),
            Self::Greater => order.is_gt(),
            Self::GreaterOrEqual => order.is_ge(),
            Self::Less => order.is_lt(),
            Self::LessOrEqual => order.is_le(),
            Self::Contains | Self::StartsWith | Self::EndsWith => false,
        }
    }
}

impl Operand {
    fn matches(&self, operator: Operator, value: &Value, is_case_exact: bool) -> bool {
        match (self, value) {
            (Self::Boolean(wanted), Value::Bool(value)) => wanted == value,
            (Self::Time(wanted), Value::String(value)) => {
                value.parse::<Timestamp>().is_ok_and(|value| operator.accepts(value.cmp(wanted)))
            }
            (Self::Text(wanted), Value::String(value)) => {
                let fold =
                    |text: &str| if is_case_exact { text.to_owned() } else { text.to_lowercase() };
                let (value, wanted) = (fold(value), fold(wanted));
                match operator {
                    Operator::Contains => value.contains(&wanted),
                    Operator::StartsWith => value.starts_with(&wanted),
                    Operator::EndsWith => value.ends_with(&wanted),
                    _ => operator.accepts(value.cmp(&wanted)),
                }
            }
            _ => false,
        }
    }
}

impl Target {
    /// Returns `None` for an attribute that the schema does not have.
    pub(super) fn parse(schema: Schema, text: &str) -> Result<Option<Self>, SyntaxError> {
        let mut parser = Parser::new(text)?;
        let name = parser.word();
        if name.is_empty() {
            return Err(parser.error("expected an attribute name"));
        }
        if !parser.rest.starts_with('[') {
            parser.finish()?;
        }
        let Some(mut path) = schema.resolve(name) else { return Ok(None) };
        if !parser.take('[') {
            let sub = if path.len() > 1 && path[0].is_list { path.pop() } else { None };
            return Ok(Some(Self { path, filter: None, sub }));
        }
        let entry = parser.entry_schema(&path)?;
        let filter = Some(parser.enclosed(entry, ']')?);
        let sub = parser.take('.').then(|| entry.find(parser.word()));
        parser.finish()?;
        Ok((sub != Some(None)).then_some(Self { path, filter, sub: sub.flatten() }))
    }
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Result<Self, SyntaxError> {
        if text.len() > LENGTH_MAX {
            let cause = format!("exceeds the limit of {LENGTH_MAX} bytes");
            return Err(SyntaxError { cause, at: LENGTH_MAX });
        }
        Ok(Self { text, rest: text, depth: 0 })
    }

    fn error(&self, cause: impl Into<String>) -> SyntaxError {
        SyntaxError { cause: cause.into(), at: self.text.len() - self.rest.len() }
    }

    fn finish(&self) -> Result<(), SyntaxError> {
        if self.rest.trim_start().is_empty() { Ok(()) } else { Err(self.error("unexpected text")) }
    }

    fn take(&mut self, symbol: char) -> bool {
        self.rest.trim_start().strip_prefix(symbol).map(|rest| self.rest = rest).is_some()
    }

    /// Takes a name, an operator or a literal other than a string. May be empty.
    fn word(&mut self) -> &'a str {
        let text = self.rest.trim_start();
        let end = text.find(|c: char| !c.is_ascii_alphanumeric() && !"-_:.$".contains(c));
        let (word, rest) = text.split_at(end.unwrap_or(text.len()));
        self.rest = rest;
        word
    }

    fn keyword(&mut self, keyword: &str) -> bool {
        let before = self.rest;
        let is_next = self.word().eq_ignore_ascii_case(keyword);
        if !is_next {
            self.rest = before;
        }
        is_next
    }

    fn disjunction(&mut self, schema: Schema) -> Result<Filter, SyntaxError> {
        let mut terms = vec![self.conjunction(schema)?];
        while self.keyword("or") {
            terms.push(self.conjunction(schema)?);
        }
        Ok(if terms.len() == 1 { terms.remove(0) } else { Filter::Or(terms) })
    }

    fn conjunction(&mut self, schema: Schema) -> Result<Filter, SyntaxError> {
        let mut terms = vec![self.term(schema)?];
        while self.keyword("and") {
            terms.push(self.term(schema)?);
        }
        Ok(if terms.len() == 1 { terms.remove(0) } else { Filter::And(terms) })
    }

    fn enclosed(&mut self, schema: Schema, close: char) -> Result<Filter, SyntaxError> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(self.error(format!("nested more than {DEPTH_MAX} levels deep")));
        }
        let filter = self.disjunction(schema)?;
        self.depth -= 1;
        if self.take(close) { Ok(filter) } else { Err(self.error(format!("expected '{close}'"))) }
    }

    fn term(&mut self, schema: Schema) -> Result<Filter, SyntaxError> {
        let is_negated = self.keyword("not");
        if self.take('(') {
            let filter = self.enclosed(schema, ')')?;
            return Ok(if is_negated { Filter::Not(Box::new(filter)) } else { filter });
        }
        if is_negated {
            return Err(self.error("expected '(' after 'not'"));
        }
        let path = self.path(schema)?;
        if !self.take('[') {
            return self.comparison(path);
        }
        let entry = self.entry_schema(&path)?;
        let mut filter = self.enclosed(entry, ']')?;
        // Entra ID looks users up with `emails[type eq "work"].value eq "…"`.
        if self.take('.') {
            let sub = self.path(entry)?;
            filter = Filter::And(vec![filter, self.comparison(sub)?]);
        }
        Ok(Filter::Entry(path, Box::new(filter)))
    }

    fn path(&mut self, schema: Schema) -> Result<AttributePath, SyntaxError> {
        match self.word() {
            "" => Err(self.error("expected an attribute name")),
            name => {
                schema.resolve(name).ok_or_else(|| self.error(format!("unknown attribute {name}")))
            }
        }
    }

    fn entry_schema(&self, path: &[&'static Attribute]) -> Result<Schema, SyntaxError> {
        let list = path.last().filter(|attribute| attribute.is_list);
        list.map(|list| list.children()).ok_or_else(|| self.error("only a list can take '['"))
    }

    fn comparison(&mut self, mut path: AttributePath) -> Result<Filter, SyntaxError> {
        let name = self.word().to_ascii_lowercase();
        let operator = match name.as_str() {
            "pr" => return Ok(Filter::Present(path)),
            "eq" | "ne" => Operator::Equal,
            "co" => Operator::Contains,
            "sw" => Operator::StartsWith,
            "ew" => Operator::EndsWith,
            "gt" => Operator::Greater,
            "ge" => Operator::GreaterOrEqual,
            "lt" => Operator::Less,
            "le" => Operator::LessOrEqual,
            _ => return Err(self.error("expected eq, ne, co, sw, ew, gt, ge, lt, le or pr")),
        };
        let literal = self.literal()?;
        let filter = if literal.is_null() && operator == Operator::Equal {
            Filter::Not(Box::new(Filter::Present(path)))
        } else {
            let value = path.last().and_then(|attribute| attribute.children().find("value"));
            path.extend(value);
            let operand = path.last().and_then(|last| operand(last.kind, operator, &literal));
            let mismatch = || self.error("the operator or value does not fit the attribute's type");
            Filter::Compare(path, operator, operand.ok_or_else(mismatch)?)
        };
        Ok(if name == "ne" { Filter::Not(Box::new(filter)) } else { filter })
    }

    fn literal(&mut self) -> Result<Value, SyntaxError> {
        self.rest = self.rest.trim_start();
        if !self.rest.starts_with('"') {
            return match self.word().to_ascii_lowercase().as_str() {
                "true" => Ok(true.into()),
                "false" => Ok(false.into()),
                "null" => Ok(Value::Null),
                _ => Err(self.error("expected a string in double quotes, true, false or null")),
            };
        }
        let mut strings = serde_json::Deserializer::from_str(self.rest).into_iter::<String>();
        let string = strings.next().and_then(Result::ok);
        let string = string.ok_or_else(|| self.error("unterminated or invalid string"))?;
        self.rest = &self.rest[strings.byte_offset()..];
        Ok(string.into())
    }
}

fn operand(kind: Kind, operator: Operator, literal: &Value) -> Option<Operand> {
    match (kind, operator) {
        (Kind::Text | Kind::Reference(_), _) => Some(Operand::Text(literal.as_str()?.to_owned())),
        (Kind::Boolean, Operator::Equal) => schema::boolean(literal).map(Operand::Boolean),
        (Kind::Boolean | Kind::Complex(_), _)
        | (Kind::Time, Operator::Contains | Operator::StartsWith | Operator::EndsWith) => None,
        (Kind::Time, _) => literal.as_str()?.parse().ok().map(Operand::Time),
    }
}
