//! The attributes of users and groups (RFC 7643), and the conversion of input to their types.

use api_http::error::ApiError;
use serde_json::{Map, Value};

use super::error::invalid;

pub(super) const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Text,
    Boolean,
    Time,
    /// The URL of a resource of this type.
    Reference(&'static str),
    Complex(&'static [Attribute]),
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Attribute {
    pub(super) name: &'static str,
    pub(super) kind: Kind,
    pub(super) is_list: bool,
    /// Required, and unique in the tenant.
    pub(super) is_key: bool,
    pub(super) is_case_exact: bool,
    pub(super) is_read_only: bool,
}

/// An attribute and the sub-attributes that lead from it to a value.
pub(super) type AttributePath = Vec<&'static Attribute>;

/// The attributes that a name may refer to, and the schema URN that may prefix it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Schema {
    pub(super) urn: &'static str,
    /// A schema extension is listed as a complex attribute named by its URN.
    pub(super) attributes: &'static [Attribute],
}

const fn of(name: &'static str, kind: Kind) -> Attribute {
    Attribute {
        name,
        kind,
        is_list: false,
        is_key: false,
        is_case_exact: false,
        is_read_only: false,
    }
}

const fn text(name: &'static str) -> Attribute {
    of(name, Kind::Text)
}

const fn exact(name: &'static str) -> Attribute {
    Attribute { is_case_exact: true, ..text(name) }
}

const fn list(name: &'static str, entry: &'static [Attribute]) -> Attribute {
    Attribute { is_list: true, ..of(name, Kind::Complex(entry)) }
}

const fn read_only(attribute: Attribute) -> Attribute {
    Attribute { is_read_only: true, ..attribute }
}

const PRIMARY: Attribute = of("primary", Kind::Boolean);
const CONTACT: &[Attribute] = &[text("value"), text("display"), text("type"), PRIMARY];
const META: &[Attribute] = &[
    exact("resourceType"),
    of("created", Kind::Time),
    of("lastModified", Kind::Time),
    exact("location"),
];
const NAME: &[Attribute] = &[
    text("formatted"),
    text("familyName"),
    text("givenName"),
    text("middleName"),
    text("honorificPrefix"),
    text("honorificSuffix"),
];
const ADDRESS: &[Attribute] = &[
    text("formatted"),
    text("streetAddress"),
    text("locality"),
    text("region"),
    text("postalCode"),
    text("country"),
    text("type"),
    PRIMARY,
];
const MEMBERSHIP: &[Attribute] = &[
    read_only(exact("value")),
    read_only(of("$ref", Kind::Reference("Group"))),
    read_only(text("display")),
];
const MEMBER: &[Attribute] =
    &[exact("value"), of("$ref", Kind::Reference("User")), read_only(text("display"))];
const MANAGER: &[Attribute] = &[exact("value")];
const EMPLOYMENT: &[Attribute] = &[
    text("employeeNumber"),
    text("costCenter"),
    text("organization"),
    text("division"),
    text("department"),
    of("manager", Kind::Complex(MANAGER)),
];

pub(super) const USER: Schema = Schema {
    urn: "urn:ietf:params:scim:schemas:core:2.0:User",
    attributes: &[
        read_only(exact("id")),
        exact("externalId"),
        read_only(of("meta", Kind::Complex(META))),
        Attribute { is_key: true, ..text("userName") },
        of("name", Kind::Complex(NAME)),
        text("displayName"),
        text("nickName"),
        text("title"),
        text("userType"),
        text("preferredLanguage"),
        text("locale"),
        text("timezone"),
        of("active", Kind::Boolean),
        list("emails", CONTACT),
        list("phoneNumbers", CONTACT),
        list("addresses", ADDRESS),
        read_only(list("groups", MEMBERSHIP)),
        of(ENTERPRISE, Kind::Complex(EMPLOYMENT)),
    ],
};

pub(super) const GROUP: Schema = Schema {
    urn: "urn:ietf:params:scim:schemas:core:2.0:Group",
    attributes: &[
        read_only(exact("id")),
        exact("externalId"),
        read_only(of("meta", Kind::Complex(META))),
        Attribute { is_key: true, ..text("displayName") },
        list("members", MEMBER),
    ],
};

/// Removes a prefix that may be written in any case.
pub(super) fn strip_prefix<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    let (head, rest) = text.split_at_checked(prefix.len())?;
    head.eq_ignore_ascii_case(prefix).then_some(rest)
}

/// Returns the member of an object whose name may be written in any case.
pub(super) fn member<'a>(object: &'a Value, name: &str) -> Option<&'a Value> {
    let mut members = object.as_object()?.iter();
    members.find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

impl Attribute {
    pub(super) fn is_extension(&self) -> bool {
        self.name.starts_with("urn:")
    }

    pub(super) fn children(&self) -> Schema {
        let attributes: &[Self] = match self.kind {
            Kind::Complex(attributes) => attributes,
            _ => &[],
        };
        Schema { urn: self.name, attributes }
    }

    /// Converts input to this attribute's type. Returns `None` for null and empty values.
    pub(super) fn convert(&self, input: &Value) -> Result<Option<Value>, ApiError> {
        let entries = input.as_array().map_or(std::slice::from_ref(input), Vec::as_slice);
        if !self.is_list && entries.len() > 1 {
            return Err(invalid("invalidValue", format!("{} takes one value.", self.name)));
        }
        let mut values = Vec::new();
        for entry in entries {
            values.extend(self.convert_one(entry)?);
        }
        Ok(if self.is_list && !values.is_empty() { Some(values.into()) } else { values.pop() })
    }

    /// Converts a single value, or one entry of a list.
    pub(super) fn convert_one(&self, input: &Value) -> Result<Option<Value>, ApiError> {
        let mismatch =
            |kind: &str| invalid("invalidValue", format!("{} must be {kind}.", self.name));
        match (self.kind, input) {
            (_, Value::Null) => Ok(None),
            (_, Value::String(text)) if text.trim().is_empty() => Ok(None),
            (Kind::Boolean, _) => {
                Ok(Some(boolean(input).ok_or_else(|| mismatch("true or false"))?.into()))
            }
            (Kind::Complex(_), Value::Object(object)) => {
                let converted = self.children().convert_members(object)?;
                Ok((!converted.is_empty()).then_some(Value::Object(converted)))
            }
            // Entra ID sends a manager as a bare id.
            (Kind::Complex(_), Value::String(_)) if self.children().find("value").is_some() => {
                Ok(Some(serde_json::json!({ "value": input })))
            }
            (Kind::Complex(_), _) => Err(mismatch("an object")),
            (_, Value::String(_)) => Ok(Some(input.clone())),
            (_, Value::Number(number)) => Ok(Some(number.to_string().into())),
            _ => Err(mismatch("a string")),
        }
    }
}

/// Also accepts the strings `"True"` and `"False"`, which Entra ID sends.
pub(super) fn boolean(input: &Value) -> Option<bool> {
    input.as_bool().or_else(|| input.as_str()?.to_ascii_lowercase().parse().ok())
}

impl Schema {
    pub(super) fn find(self, name: &str) -> Option<&'static Attribute> {
        self.attributes.iter().find(|attribute| attribute.name.eq_ignore_ascii_case(name))
    }

    /// Resolves `name`, `name.sub`, or either after a schema URN. Names of an extension also
    /// resolve without its URN.
    pub(super) fn resolve(self, text: &str) -> Option<AttributePath> {
        let unprefixed = strip_prefix(text, self.urn).and_then(|rest| rest.strip_prefix(':'));
        let text = unprefixed.unwrap_or(text);
        if let Some(attribute) = self.find(text) {
            return Some(vec![attribute]);
        }
        let dotted = text.split_once('.').and_then(|(name, sub)| {
            let attribute = self.find(name)?;
            Some(vec![attribute, attribute.children().find(sub)?])
        });
        dotted.or_else(|| {
            let extension = self.attributes.iter().find(|attribute| attribute.is_extension())?;
            Some([vec![extension], extension.children().resolve(text)?].concat())
        })
    }

    /// Returns the writable attributes of a resource, with the schema's spelling and types.
    pub(super) fn convert(self, input: &Value) -> Result<Value, ApiError> {
        let object = input.as_object();
        let object =
            object.ok_or_else(|| invalid("invalidSyntax", "The resource must be an object."))?;
        let converted = self.convert_members(object)?;
        let mut keys = self.attributes.iter().filter(|attribute| attribute.is_key);
        match keys.find(|key| !converted.contains_key(key.name)) {
            Some(key) => Err(invalid("invalidValue", format!("{} is required.", key.name))),
            None => Ok(Value::Object(converted)),
        }
    }

    fn convert_members(self, object: &Map<String, Value>) -> Result<Map<String, Value>, ApiError> {
        let mut converted = Map::new();
        for (name, input) in object {
            let attribute = self.find(name).filter(|attribute| !attribute.is_read_only);
            let Some(attribute) = attribute else { continue };
            if let Some(value) = attribute.convert(input)? {
                converted.insert(attribute.name.to_owned(), value);
            }
        }
        Ok(converted)
    }
}
