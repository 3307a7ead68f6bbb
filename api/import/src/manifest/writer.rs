//! Writes a manifest.

use std::io::{self, Write};

use super::{End, Header, Record};

/// Counts the records for the last one. Without [`Writer::finish`], the manifest is truncated.
pub struct Writer<W> {
    output: W,
    records: u64,
}

impl<W: Write> Writer<W> {
    pub fn new(output: W, header: Header) -> io::Result<Self> {
        let mut writer = Self { output, records: 0 };
        writer.write(&Record::Manifest(header))?;
        Ok(writer)
    }

    pub fn write(&mut self, record: &Record) -> io::Result<()> {
        let mut line = serde_json::to_vec(record)?;
        line.push(b'\n');
        self.records += 1;
        self.output.write_all(&line)
    }

    pub fn finish(mut self) -> io::Result<W> {
        self.write(&Record::End(End { records: self.records }))?;
        self.output.flush()?;
        Ok(self.output)
    }
}
