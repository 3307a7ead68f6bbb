//! Settings in layers: defaults, the file, the environment and flags, each overriding the last.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use node_assembly::Settings;
use toml::de::{DeTable, DeValue};
use toml::{Table, Value};

use super::{catalog, value, variable};
use crate::failure::{Exit, Failure, warn};
use crate::input::{read_text, suggestion};

/// Variables that are not settings: secrets, two flags, and those of the `scaidrive` client.
const OTHER_VARIABLES: [&str; 10] = [
    crate::mail::PASSWORD_VARIABLE,
    crate::mail::CLIENT_SECRET_VARIABLE,
    crate::mail::REFRESH_TOKEN_VARIABLE,
    "SCAIDRIVE_CONFIG",
    "SCAIDRIVE_DATA_DIR",
    "SCAIDRIVE_CA_CERT",
    "SCAIDRIVE_DEVICE",
    "SCAIDRIVE_PRESET",
    "SCAIDRIVE_TOKEN",
    "SCAIDRIVE_URL",
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Source {
    Default,
    File,
    Environment(String),
    Flag,
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::File => f.write_str("file"),
            Self::Environment(name) => write!(f, "environment {name}"),
            Self::Flag => f.write_str("flag"),
        }
    }
}

/// Settings, and where each came from.
pub(crate) struct Layers {
    values: Table,
    defaults: BTreeMap<String, Value>,
    sources: BTreeMap<String, Source>,
}

/// One setting, as `scaidrived settings` prints it.
pub(crate) struct EffectiveSetting {
    pub(crate) key: String,
    pub(crate) value: Value,
    pub(crate) default: Value,
    pub(crate) source: Source,
}

impl Layers {
    /// The defaults alone.
    pub(crate) fn new() -> Self {
        let values = Table::try_from(Settings::default()).expect("settings are plain data");
        let mut defaults = leaves("", &values);
        // A section whose settings are all unset is not a setting itself.
        defaults.retain(|_, value| !value.is_table());
        Self { defaults, values, sources: BTreeMap::new() }
    }

    pub(crate) fn file(&mut self, path: &Path) -> Result<(), Failure> {
        read_text(path).and_then(|text| self.toml(&text)).map_err(|reason| {
            let message = format!("cannot use the settings file {}: {reason}", path.display());
            Failure::new(Exit::Usage, message)
        })
    }

    /// Applies the text of a settings file.
    pub(super) fn toml(&mut self, text: &str) -> Result<(), String> {
        let table = text.parse::<Table>().map_err(|error| syntax_error(text, &error))?;
        let spans = DeTable::parse(text).map_err(|error| syntax_error(text, &error))?;
        for (key, value) in leaves("", &table) {
            self.set(&key, &value, Source::File).map_err(|reason| {
                let before = text.get(..offset_of(spans.get_ref(), &key)).unwrap_or_default();
                format!("line {}: {reason}", before.split('\n').count())
            })?;
        }
        Ok(())
    }

    /// Applies the environment. An empty variable counts as unset.
    pub(crate) fn environment(
        &mut self,
        lookup: impl Fn(&str) -> Option<String>,
    ) -> Result<(), Failure> {
        let join = ["SCAIDRIVE_JOIN_VIA", "SCAIDRIVE_JOIN_TOKEN"].map(&lookup);
        let lookup = |name: &str| lookup(name).filter(|text| !text.is_empty());
        // Commands for a running node use this variable to name the first of several drives.
        let first = self.values.get("data_dirs").and_then(|all| all.get(0)?.as_str());
        if let Some(folder) = lookup("SCAIDRIVE_DATA_DIR")
            && first.map(Path::new) != crate::input::path(&folder).ok().as_deref()
        {
            self.set_variable("data_dirs", vec![folder].into(), "SCAIDRIVE_DATA_DIR")?;
        }
        let has_join = self.values.contains_key("join");
        if let (false, [Some(via), token]) = (has_join, join)
            && !(via.is_empty() && token.as_ref().is_none_or(String::is_empty))
        {
            // Half of the pair shows the intent to join, and joining reports the missing half. The
            // token alone does not: the `join` command reads it.
            self.set_variable("join.via", via.into(), "SCAIDRIVE_JOIN_VIA")?;
            let token = token.unwrap_or_default();
            self.set_variable("join.token", token.into(), "SCAIDRIVE_JOIN_TOKEN")?;
        }
        for key in self.keys().iter().filter(|key| has_join || !key.starts_with("join.")) {
            let name = variable(key);
            if let Some(text) = lookup(&name) {
                self.set_variable(key, text.into(), &name)?;
            }
        }
        Ok(())
    }

    fn set_variable(&mut self, key: &str, value: Value, name: &str) -> Result<(), Failure> {
        self.set(key, &value, Source::Environment(name.to_owned())).map_err(|reason| {
            Failure::new(Exit::Usage, format!("invalid environment variable {name}: {reason}"))
        })
    }

    pub(crate) fn flag(&mut self, key: &str, value: impl Into<Value>) -> Result<(), Failure> {
        self.set(key, &value.into(), Source::Flag).map_err(|reason| invalid(&reason))
    }

    /// Overrides every setting that turns on HTTPS.
    pub(crate) fn disable_tls(&mut self) -> Result<(), Failure> {
        for key in ["tls_cert", "tls_key"] {
            self.values.remove(key);
        }
        self.flag("acme.enabled", false)
    }

    /// The keys of all settings, with or without a default.
    pub(super) fn keys(&self) -> Vec<String> {
        let optional = catalog::optional_keys().map(str::to_owned);
        self.defaults.keys().cloned().chain(optional).collect()
    }

    fn set(&mut self, key: &str, written: &Value, source: Source) -> Result<(), String> {
        let is_empty_table = written.as_table().is_some_and(Table::is_empty);
        let is_section =
            |name: &String| name.strip_prefix(key).is_some_and(|rest| rest.starts_with('.'));
        if is_empty_table && self.keys().iter().any(is_section) {
            // An empty [join] stays, so that it is reported instead of starting a new cluster.
            if !key.contains('.') {
                self.values.entry(key).or_insert_with(|| written.clone());
            }
            return Ok(());
        }
        let Some(sample) = self.default_of(key).or_else(|| catalog::sample(key)) else {
            let closest = suggestion(key, self.keys().iter().map(String::as_str));
            return Err(format!("unknown setting {key}{closest}"));
        };
        let value = value::convert(key, written, &sample)
            .map_err(|expected| format!("{key} = {written}: {expected}"))?;
        let mut parts: Vec<&str> = key.split('.').collect();
        let name = parts.pop().unwrap_or(key);
        let mut table = &mut self.values;
        for part in parts {
            let below = table.entry(part).or_insert_with(|| Value::Table(Table::new()));
            table = below.as_table_mut().expect("the keys of settings lead through tables");
        }
        table.insert(name.to_owned(), value);
        self.sources.insert(key.to_owned(), source);
        Ok(())
    }

    pub(super) fn settings(&self) -> Result<Settings, Failure> {
        let settings = Value::Table(self.values.clone()).try_into();
        let settings: Settings = settings.map_err(|error| invalid(&value::plain(&error)))?;
        value::check(&settings).map_err(|problem| invalid(&problem))?;
        Ok(settings)
    }

    /// Returns the settings, and prints warnings about risky values.
    pub(crate) fn load(&self) -> Result<Settings, Failure> {
        let settings = self.settings()?;
        value::warnings(&settings).iter().for_each(|warning| warn(warning));
        Ok(settings)
    }

    pub(super) fn default_of(&self, key: &str) -> Option<Value> {
        self.defaults.get(key).cloned()
    }

    /// Every setting with its value, default and source.
    pub(crate) fn effective(&self) -> Vec<EffectiveSetting> {
        leaves("", &self.values)
            .into_iter()
            .filter(|(_, value)| !value.is_table())
            .map(|(key, value)| EffectiveSetting {
                default: self.default_of(&key).unwrap_or_else(|| "".into()),
                source: self.sources.get(&key).cloned().unwrap_or(Source::Default),
                key,
                value,
            })
            .collect()
    }
}

fn invalid(reason: &str) -> Failure {
    Failure::new(Exit::Usage, format!("invalid setting: {reason}"))
}

/// Returns a warning for each `SCAIDRIVE_*` variable that no ScaiDrive program reads.
pub(crate) fn unknown_variables(names: impl Iterator<Item = String>) -> Vec<String> {
    let mut known: Vec<String> = Layers::new().keys().iter().map(|key| variable(key)).collect();
    known.extend(OTHER_VARIABLES.map(str::to_owned));
    let is_ours = |name: &String| {
        name.to_uppercase().starts_with("SCAIDRIVE_") && !name.starts_with("SCAIDRIVE_TEST_")
    };
    let unknown = names.filter(|name| is_ours(name) && !known.contains(name));
    let warning = |name: String| {
        let closest = suggestion(&name, known.iter().map(String::as_str));
        format!("ignoring the unknown environment variable {name}{closest}")
    };
    unknown.map(warning).collect()
}

/// The parser's message, and the cause where a word processor or web page changed the text.
fn syntax_error(text: &str, error: &toml::de::Error) -> String {
    let at = error.span().map_or(0, |span| span.start);
    let number = text.get(..at).unwrap_or_default().matches('\n').count();
    let line = text.lines().nth(number).unwrap_or_default();
    let cause = if line.contains(['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}']) {
        "\nThe line has typographic quotes; replace them with straight quotes (\")."
    } else if line.contains(|c: char| c.is_whitespace() && !c.is_ascii()) {
        "\nThe line has a non-breaking space; replace it with an ordinary space."
    } else if line.starts_with("```") {
        "\nThe line is a Markdown code fence; remove it."
    } else {
        ""
    };
    format!("{}{cause}", error.to_string().trim_end())
}

/// The byte offset of a dotted key in a parsed file.
fn offset_of(table: &DeTable<'_>, key: &str) -> usize {
    let (first, rest) = key.split_once('.').unwrap_or((key, ""));
    let found = table.iter().find(|(name, _)| [first, key].contains(&name.get_ref().as_ref()));
    found.map_or(0, |(name, value)| match value.get_ref() {
        DeValue::Table(below) if !rest.is_empty() => offset_of(below, rest),
        _ => name.span().start,
    })
}

/// The values of a table by their dotted keys. Lists and empty tables count as values.
fn leaves(prefix: &str, table: &Table) -> BTreeMap<String, Value> {
    let mut all = BTreeMap::new();
    for (key, value) in table {
        let key = if prefix.is_empty() { key.clone() } else { format!("{prefix}.{key}") };
        match value {
            Value::Table(below) if !below.is_empty() => all.extend(leaves(&key, below)),
            value => drop(all.insert(key, value.clone())),
        }
    }
    all
}
