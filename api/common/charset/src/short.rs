//! A second opinion on a few words, which are too little for the statistical detector.
//!
//! Each reading of the bytes gets a cost: roughly the bits that its characters need in the
//! language that the encoding is used for. The cheapest reading wins.

use encoding_rs::{
    BIG5, EUC_JP, EUC_KR, Encoding, GBK, IBM866, KOI8_U, SHIFT_JIS, WINDOWS_1251, WINDOWS_1252,
};

/// The most bytes outside ASCII in a short text.
const SHORT_BYTES_MAX: usize = 32;
/// The encodings that can replace the detector's guess, each with a cost for its rarity.
const RIVALS: [(&Encoding, u32); 9] = [
    (WINDOWS_1252, 0),
    (WINDOWS_1251, 1),
    (GBK, 2),
    (SHIFT_JIS, 2),
    (BIG5, 3),
    (EUC_KR, 3),
    (EUC_JP, 4),
    (KOI8_U, 6),
    (IBM866, 6),
];
const IMPOSSIBLE: u32 = 60;

/// Frequent characters of everyday and office text. The first list is common to simplified
/// Chinese, traditional Chinese and Japanese.
const HAN: &str = "的一是不了在人有我他中大上到以和地也子道出而要就下得可年生自那能着之用所然家事\
    成方多去法如都同起看定天分好小部其些主理心本前但因想日者意力把十民第公此工使情明性知全三又正外\
    高由最重物手向文美相被利二等或新制身果加西月合回特代信表化老世位次度任常先海通教原提立及比水名\
    真走各入口平系活更打女四神何安少才反受目太量再感建做接必件管期市直命山金指保至形社便空治展科司\
    五基非白界光放即像且思王完式色路南品住告求程北交取格望共清今切院候笑步改收根造言持每林服快往元\
    英士近失夫令布始存未台具字流算客容需商支料案列示号址姓款售票息置除格输京注送付契休集引会内数";
const SIMPLIFIED: &str = "这个们来为国说时于你后对里行过发作种经么学现当没动面还进样开从实无与长\
    机已关点业将两间问很并应头体政见什产话给门东员解论处义几认条气题别变总电报结务场计资许统区决书\
    则达权设记类据张该规万确传师观识带导运风联组济办议证转准单录备连项价费请谢试测账户额划销货订错\
    误码选择显图标称无效节类型参读写档页网简汉语欢迎您吗";
const TRADITIONAL: &str = "這個們來為國說時於你會後對裡行過發作種經麼學現當沒動面還進樣開從實無與\
    長機已關點業將兩間問很並應頭體政見產話給門東員解論處義認條氣題別變總電數報結務場計資許統區決書\
    則達權設記類據張該規萬確傳識導運聯組辦議證轉單錄備連項價費請謝試測帳戶額劃銷貨訂錯誤碼選擇顯圖\
    標稱效型參讀寫檔頁網繁語歡迎您嗎灣號內輸訊";
const JAPANESE: &str = "国時後対行発作経学現当動面進様開実無長機関点業間問体政見産話東員解処認気\
    題変電報結務場計資区決書権設記規確運議証転単録備連項価費請試験額画売選択図称効型参読語約積領収\
    氏番御願私株営仕検索削終続値田川阪県町円担様絡";
const HANGUL: &str = "이다는의에을하고가를지로한기서사은도자리수대어시인일있정아나으해니스부적상보\
    제전들그라주것만구과게장요용성소없면여원국문우동습합입내회파계화비개위신오마경치드트공연세무행\
    터명식중선실할음안유재모업생관설조미간분학방작결택류록름호번금액표안녕감글료업약견청객품날짜";
/// The letters of other alphabets, from the most frequent.
const ALPHABETS: [&str; 5] = [
    "оеаинтсрвлкмдпуяыіьгзбчйхжшюцщэфёъїєј",
    "αοτεινσρπκμυηλςίόάέδγήωχύθφώβξζψ",
    "יוהלארתבמשנעםדקחפסכגטצןזךףץ",
    "اليمونرتبةعدسفهكقأحجشطصىخإضزذثغءئظ",
    "านรอกเ่ง้มยัลวดีทิตสะปบคหแพขจไ็ใชืูุ์โำ",
];

pub(crate) fn is_short(bytes: &[u8]) -> bool {
    bytes.iter().filter(|byte| !byte.is_ascii()).nth(SHORT_BYTES_MAX).is_none()
}

/// Returns `guess` unless another encoding gives clearly more plausible text.
pub(crate) fn most_plausible(bytes: &[u8], guess: &'static Encoding) -> &'static Encoding {
    // The guess deserves more trust with each byte.
    let count = bytes.iter().filter(|byte| !byte.is_ascii()).count() as u32;
    let rivals = RIVALS.map(|(encoding, rarity)| (encoding, rarity + count / 4));
    // A single letter in ASCII text is hardly ever from another alphabet.
    let rivals = rivals.into_iter().take(if count == 1 { 1 } else { RIVALS.len() });
    let candidates = [(guess, 1)].into_iter().chain(rivals);
    let best = candidates.min_by_key(|(encoding, rarity)| rarity + text_cost(bytes, encoding));
    best.map_or(guess, |(encoding, _)| encoding)
}

fn text_cost(bytes: &[u8], encoding: &'static Encoding) -> u32 {
    let text = encoding.decode_without_bom_handling(bytes).0;
    let pairs = [' '].into_iter().chain(text.chars()).zip(text.chars().chain([' ']));
    pairs.map(|(before, c)| character_cost(c, encoding) + pair_cost(before, c)).sum()
}

pub(crate) fn is_latin(c: char) -> bool {
    c.is_alphabetic() && c < '\u{250}'
}

fn character_cost(c: char, encoding: &'static Encoding) -> u32 {
    let is_japanese = encoding == SHIFT_JIS || encoding == EUC_JP;
    match c {
        '\0'..='\x7f' => 5,
        '\u{80}'..='\u{9f}' | '\u{e000}'..='\u{f8ff}' | char::REPLACEMENT_CHARACTER => IMPOSSIBLE,
        _ if "\u{a0}€£§©®°«»¿¡–—‘’“”„…•№、。，：！？（）「」\u{3000}".contains(c) => {
            7
        }
        '\u{3041}'..='\u{30fc}' if is_japanese => 7,
        // Half-width katakana.
        '\u{ff61}'..='\u{ff9f}' => 9,
        '\u{4e00}'..='\u{9fff}' => ideograph_cost(c, encoding),
        _ if HANGUL.contains(c) => 8,
        '\u{ac00}'..='\u{d7a3}' if code(c, encoding).iter().all(|byte| *byte > 0xa0) => 12,
        _ if !encoding.is_single_byte() => 20,
        // Where Windows-1252 has these, its relatives have more frequent letters.
        _ if "ðþýìÐÞÝÌ".contains(c) && encoding == WINDOWS_1252 => 9,
        // With the combining accents of Vietnamese.
        _ if is_latin(c) || matches!(c, '\u{300}'..='\u{36f}') => 7,
        _ if "²³±×½¼¾·™¥´".contains(c) => 8,
        _ => letter_cost(c),
    }
}

fn letter_cost(c: char) -> u32 {
    let lower = c.to_lowercase().next().unwrap_or(c);
    match ALPHABETS.iter().find_map(|letters| letters.chars().position(|it| it == lower)) {
        Some(0..8) => 4,
        Some(8..16) => 5,
        Some(16..24) => 6,
        Some(_) => 8,
        None if c.is_alphabetic() => 10,
        None => 13,
    }
}

/// Each national standard has its frequent ideographs in a first level.
fn ideograph_cost(c: char, encoding: &'static Encoding) -> u32 {
    let (frequent, is_first_level) = match encoding {
        _ if encoding == EUC_KR => return 20,
        _ if encoding == GBK => {
            (SIMPLIFIED, matches!(code(c, GBK)[..], [0xb0..=0xd7, 0xa1..=0xfe]))
        }
        _ if encoding == BIG5 => (TRADITIONAL, matches!(code(c, BIG5)[..], [0xa4..=0xc6, _])),
        _ => (JAPANESE, matches!(code(c, EUC_JP)[..], [0xb0..=0xcf, _])),
    };
    match is_first_level {
        true if HAN.contains(c) || frequent.contains(c) => 8,
        true => 13,
        false => 19,
    }
}

fn code(c: char, encoding: &'static Encoding) -> Vec<u8> {
    encoding.encode(c.encode_utf8(&mut [0; 4])).0.into_owned()
}

/// Words seldom change their script or case, or consist of accented letters or symbols.
fn pair_cost(before: char, c: char) -> u32 {
    let is_odd = match (before, c) {
        ('\u{a1}'..='\u{bf}', '\u{a1}'..='\u{bf}') => true,
        // Polish or Czech that is read as a Western language.
        ('a'..='z', '¿' | '£' | '¹')
        | ('³' | '£' | '¹', 'a'..='z')
        | ('a' | 'e' | 'i' | 'o' | 'y', 'æ') => true,
        ('œ' | 'Œ', _) => !"uiUI".contains(c),
        ('ñ' | 'Ñ', _) => !"aeiouíóAEIOU".contains(c),
        ('è' | 'ø' | 'ê', 'a' | 'e' | 'í' | 'á' | 'o' | 'u') | ('i', 'ê') => true,
        _ => false,
    };
    if is_odd {
        return 3;
    }
    if !before.is_alphabetic() || !c.is_alphabetic() || before.is_ascii() && c.is_ascii() {
        return 0;
    }
    let script = match (is_latin(before), is_latin(c)) {
        (true, true) if !before.is_ascii() && !c.is_ascii() => 2,
        (first, second) if first != second => 8,
        _ => 0,
    };
    let case = match c.is_uppercase() {
        true if before.is_lowercase() => 8,
        true if !is_latin(c) => 1,
        _ => 0,
    };
    script + case
}
