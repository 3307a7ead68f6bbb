//! Tests of extraction, on documents that they generate.

#[cfg(test)]
mod colours;
#[cfg(test)]
#[expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "tests real processes")]
mod conversions;
#[cfg(test)]
mod documents;
#[cfg(test)]
mod formats;
#[cfg(test)]
mod hidden;
#[cfg(test)]
#[expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "tests real processes")]
mod media;
#[cfg(test)]
mod number_formats;
#[cfg(test)]
mod packages;
#[cfg(test)]
mod pdfs;
#[cfg(test)]
mod previews;
#[cfg(test)]
mod scans;
#[cfg(test)]
mod superscripts;
#[cfg(test)]
mod thumbnails;
#[cfg(test)]
mod visible_text;
#[cfg(test)]
mod workers;
