//! Thumbnails from the real `ffmpeg` and `heif-convert`, of files that their encoders write.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};

use api_search_extract::{ExtractError, Limits, MediaFile, MediaTool};

use crate::documents::extractor;

/// Blue on the left and red on the right.
const SOURCE: &str = "-v error -f lavfi -i color=red:128x64:d=1,drawbox=w=64:c=blue:t=fill";
const BLUE_LEFT: &str = "64x32 from blue to red";
/// After a quarter turn to the left.
const RED_TOP: &str = "32x64 from red to blue";

/// Runs a program, and returns the file that its last argument names.
fn make(folder: &Path, command: &str) -> Vec<u8> {
    let words: Vec<_> = command.split_whitespace().collect();
    let ran = Command::new(words[0]).args(&words[1..]).current_dir(folder).output().expect(command);
    assert!(ran.status.success(), "{command}: {}", String::from_utf8_lossy(&ran.stderr));
    fs::read(folder.join(words[words.len() - 1])).unwrap()
}

/// Describes a thumbnail by its size and the colours of two corners, and counts the bytes read.
async fn describe(tool: MediaTool, content: &[u8]) -> Result<(String, usize), ExtractError> {
    let (scratch, count) = (tempfile::tempdir().unwrap(), AtomicUsize::new(0));
    let decoder = tool.find(scratch.path().to_owned()).expect("the program is installed");
    let read = |offset: u64| {
        let rest = &content[offset as usize..];
        let piece = rest[..rest.len().min(100_000)].to_vec();
        count.fetch_add(piece.len(), Ordering::Relaxed);
        std::future::ready(Ok(piece))
    };
    let (file, extractor) =
        (MediaFile { size: content.len() as u64, read }, extractor(Limits::default()));
    let thumbnail = Box::pin(decoder.thumbnail(&extractor, file, 64)).await;
    assert_eq!(fs::read_dir(scratch.path()).unwrap().count(), 0);
    let image = image::load_from_memory(&thumbnail?.bytes).unwrap().into_rgb8();
    let (width, height) = image.dimensions();
    let [first, last] = [(2, 2), (width - 3, height - 3)].map(|(x, y)| match image[(x, y)].0 {
        [200..=255, 0..60, 0..60] => "red",
        [0..60, 0..60, 200..=255] => "blue",
        _ => "another colour",
    });
    Ok((format!("{width}x{height} from {first} to {last}"), count.into_inner()))
}

#[tokio::test]
async fn videos_have_upright_thumbnails() {
    let folder = tempfile::tempdir().unwrap();
    let encode = |options| make(folder.path(), &format!("ffmpeg {SOURCE} {options}"));
    let hevc = encode("-c:v libx265 -tag:v hvc1 a.mov");
    // The matrix of the track's header (ISO/IEC 14496-12, 8.3.2).
    let (mut rotated, matrix) = (hevc.clone(), position(&hevc, b"tkhd") + 44);
    let turn = [0, -0x1_0000, 0, 0x1_0000, 0].map(i32::to_be_bytes);
    rotated[matrix..matrix + 20].copy_from_slice(turn.as_flattened());
    let cases = [
        (hevc, BLUE_LEFT),
        (rotated, RED_TOP),
        (encode("-movflags frag_keyframe+empty_moov a.mp4"), BLUE_LEFT),
        (encode("-vf setsar=2 a.mkv"), "64x16 from blue to red"),
        (encode("a.m2ts"), BLUE_LEFT),
    ];
    for (index, (content, expected)) in cases.into_iter().enumerate() {
        assert_eq!(describe(MediaTool::Ffmpeg, &content).await.unwrap().0, expected, "{index}");
    }
}

#[tokio::test]
async fn a_large_video_is_read_only_at_its_start_and_its_index() {
    let folder = tempfile::tempdir().unwrap();
    let options = "-s 1600x800 -c:v rawvideo -pix_fmt uyvy422 a.mov";
    let video = make(folder.path(), &format!("ffmpeg {SOURCE} {options}"));
    assert!(position(&video, b"moov") > 60 << 20);
    let (shown, bytes_read) = describe(MediaTool::Ffmpeg, &video).await.unwrap();
    assert_eq!(shown, BLUE_LEFT);
    assert!(bytes_read < 34 << 20, "{bytes_read}");
}

#[tokio::test]
async fn playlists_and_damaged_files_have_no_thumbnail() {
    let folder = tempfile::tempdir().unwrap();
    let video = make(folder.path(), &format!("ffmpeg {SOURCE} other.mp4"));
    let other = folder.path().join("other.mp4").display().to_string();
    let playlist = format!("#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\n{other}\n#EXT-X-ENDLIST");
    for list in [&playlist, &format!("ffconcat version 1.0\nfile {other}")] {
        let shown = describe(MediaTool::Ffmpeg, list.as_bytes()).await;
        assert_eq!(shown, Err(ExtractError::Unsupported));
    }
    let cases = [
        (MediaTool::Ffmpeg, format!("RIFF\0\0\0\0AVI \n{playlist}").into_bytes()),
        (MediaTool::Ffmpeg, video[..video.len() / 3].to_vec()),
        (MediaTool::Ffmpeg, b"\0\0\0\x01mdat\xff\xff\xff\xff\xff\xff\xff\xff".to_vec()),
        (MediaTool::HeifConvert, b"\0\0\0\x10ftypheic\0\0\0\0".to_vec()),
    ];
    for (index, (tool, content)) in cases.into_iter().enumerate() {
        let shown = describe(tool, &content).await;
        assert!(matches!(shown, Err(ExtractError::Corrupt(_))), "{index}: {shown:?}");
    }
}

#[tokio::test]
async fn heif_pictures_are_rotated_once() {
    let folder = tempfile::tempdir().unwrap();
    let jpeg = make(folder.path(), &format!("ffmpeg {SOURCE} -frames:v 1 a.jpg"));
    // A phone records a quarter turn both in the EXIF data and as a property of the picture.
    let exif = b"\xff\xe1\0\x22Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x08\0\0";
    let turned = [&jpeg[..2], exif, &[0; 4], &jpeg[2..]].concat();
    fs::write(folder.path().join("turned.jpg"), &turned).unwrap();
    let mut photo = make(folder.path(), "heif-enc turned.jpg -o turned.heic");
    // An older encoder omits that property, so it replaces one that is optional.
    if !photo.windows(4).any(|kind| kind == b"irot") {
        let start = position(&photo, b"pixi");
        photo[start..start + 5].copy_from_slice(b"irot\x01");
    }
    let cases = [
        (make(folder.path(), "heif-enc a.jpg turned.jpg -o two.heic"), BLUE_LEFT),
        (make(folder.path(), &format!("ffmpeg {SOURCE} -frames:v 1 a.avif")), BLUE_LEFT),
        (photo, RED_TOP),
        (turned, RED_TOP),
    ];
    for (index, (content, expected)) in cases.into_iter().enumerate() {
        let shown = describe(MediaTool::HeifConvert, &content).await;
        assert_eq!(shown.unwrap().0, expected, "{index}");
    }
}

#[tokio::test]
async fn a_photo_that_an_old_libheif_rejects_is_not_called_corrupt() {
    let folder = tempfile::tempdir().unwrap();
    make(folder.path(), &format!("ffmpeg {SOURCE} -frames:v 1 a.jpg"));
    make(folder.path(), &format!("ffmpeg {SOURCE} -frames:v 1 -pix_fmt rgba a.png"));
    let mut photo = make(folder.path(), "heif-enc a.png a.jpg a.jpg -o a.heic");
    // As in iOS 18, several pictures share an auxiliary image. The two further references take the
    // place of the last brand, so that no offset changes (ISO/IEC 14496-12, 8.11.12).
    let (meta, reference) = (position(&photo, b"meta"), position(&photo, b"auxl"));
    for (kind, change) in [(b"ftyp", -4), (b"meta", 4), (b"iref", 4), (b"auxl", 4)] {
        let end = position(&photo, kind);
        let length = i32::from_be_bytes(photo[end - 4..end].try_into().unwrap());
        photo[end - 4..end].copy_from_slice(&(length + change).to_be_bytes());
    }
    photo[reference + 7] = 3;
    let (before, after) = photo.split_at(reference + 10);
    let photo = [&before[..meta - 8], &before[meta - 4..], &[0, 3, 0, 4], after].concat();
    let shown = describe(MediaTool::HeifConvert, &photo).await;
    assert!(matches!(shown, Ok(_) | Err(ExtractError::NoDecoder)), "{shown:?}");
}

#[tokio::test]
async fn a_video_without_a_decoder_is_not_called_corrupt() {
    let folder = tempfile::tempdir().unwrap();
    let mut video = make(folder.path(), &format!("ffmpeg {SOURCE} -c:v ffv1 a.avi"));
    // ffmpeg identifies this codec, and needs an optional library to decode it.
    let codec = position(&video, b"FFV1");
    video[codec..codec + 4].copy_from_slice(b"AVS2");
    assert_eq!(describe(MediaTool::Ffmpeg, &video).await, Err(ExtractError::NoDecoder));
}

/// The messages of libheif 1.17, and of ffmpeg 5 and 7.
#[test]
fn a_lacking_program_is_distinguished_from_a_bad_file() {
    use MediaTool::{Ffmpeg, HeifConvert};
    for (tool, errors, expected) in [
        (HeifConvert, "Unspecified: Too many auxiliary image references", true),
        (HeifConvert, "Unspecified: Metadata not correctly assigned to image", true),
        (HeifConvert, "Invalid input: No 'meta' box", false),
        (Ffmpeg, "Decoder (codec hevc) not found for input stream #0:0", true),
        (Ffmpeg, "Decoding requested, but no decoder found for: h264", true),
        (Ffmpeg, "Decoder (codec none) not found for input stream #0:0", false),
        (Ffmpeg, "Decoding requested, but no decoder found for: none", false),
    ] {
        assert_eq!(tool.lacks_decoder(errors), expected, "{errors}");
    }
}

fn position(content: &[u8], kind: &[u8; 4]) -> usize {
    content.windows(4).rposition(|bytes| bytes == kind).expect("the file has such a box")
}
