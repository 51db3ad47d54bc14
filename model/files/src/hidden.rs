//! Characters that must be escaped when untrusted text is displayed.

/// Whether a character is a control character, is invisible, changes the direction of the text, or is not allowed in
/// XML.
pub fn is_hidden(character: char) -> bool {
    character.is_control()
        || matches!(character, '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e0fff}')
        // The last two code points of each Unicode plane are noncharacters.
        || u32::from(character) & 0xfffe == 0xfffe
}
