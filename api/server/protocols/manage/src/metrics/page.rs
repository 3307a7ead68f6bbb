//! Writes values that are read at scrape time in the OpenMetrics text format.

use std::fmt::Display;

/// The text of a scrape. Label values are numbers, ids or constants, and need no escaping.
pub(super) struct Page {
    pub(super) text: String,
    /// The name of the samples of the current metric.
    sample_name: String,
}

impl Page {
    pub(super) fn after(text: String) -> Self {
        Self { text, sample_name: String::new() }
    }

    /// Starts a metric of this kind (`gauge` or `counter`), whose name has no `_total`.
    pub(super) fn metric(&mut self, kind: &str, name: &str, help: &str) -> &mut Self {
        self.text += &format!("# HELP {name} {help}.\n# TYPE {name} {kind}\n");
        self.sample_name = format!("{name}{}", if kind == "counter" { "_total" } else { "" });
        self
    }

    /// Adds a sample to the current metric.
    pub(super) fn sample(&mut self, labels: &[(&str, &dyn Display)], value: impl Display) {
        let labels: Vec<String> =
            labels.iter().map(|(name, value)| format!("{name}=\"{value}\"")).collect();
        let labels =
            if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
        self.text += &format!("{}{labels} {value}\n", self.sample_name);
    }

    /// Writes the gauge `scaidrive_NAME`.
    pub(super) fn gauge(&mut self, name: &str, help: &str, value: impl Display) {
        self.metric("gauge", &format!("scaidrive_{name}"), help).sample(&[], value);
    }

    /// Writes the counter `scaidrive_NAME_total`.
    pub(super) fn counter(&mut self, name: &str, help: &str, value: u64) {
        self.metric("counter", &format!("scaidrive_{name}"), help).sample(&[], value);
    }

    /// Writes the gauge `scaidrive_NAME` with one sample for each value of a label.
    pub(super) fn gauges<L: Display>(
        &mut self,
        (name, label): (&str, &str),
        help: &str,
        samples: impl IntoIterator<Item = (L, u64)>,
    ) {
        self.metric("gauge", &format!("scaidrive_{name}"), help);
        for (key, value) in samples {
            self.sample(&[(label, &key)], value);
        }
    }
}
