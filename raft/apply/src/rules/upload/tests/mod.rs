//! Sessions, told as short stories, and then at random.

mod drives;
mod promised;
mod random;
mod stories;
