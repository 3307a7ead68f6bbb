export const contentRulesText = {
  title: 'Content rules',
  description:
    'Check the text of files before an external link delivers them or a guest opens them. ' +
    'Rules also apply to what is already shared.',
  add: 'Add rule',
  edit: 'Edit rule',
  none: 'No content rules',
  noneHint: 'Add one to keep files with confidential words or numbers out of links.',
  rule: 'Rule',
  nameHint: 'Users see this name when the rule affects their link.',
  type: 'Look for',
  types: { keyword: 'A word or phrase', dictionary: 'A list of words', regex: 'A pattern' },
  pattern: { keyword: 'Word or phrase', dictionary: 'Words', regex: 'Regular expression' },
  patternHints: {
    keyword: 'Matches whole words.',
    dictionary: 'One word or phrase on each line. Any of them matches.',
    regex: 'For example, \\d{3}-\\d{2}-\\d{4}.',
  },
  action: 'Action',
  actions: { warn: 'Warn', block_external: 'Block links and guests' },
  caseSensitive: 'Match upper and lower case exactly',
  unreadable: 'Also match files that cannot be read',
  unreadableHint: 'Images, scans, encrypted documents and files that can be read only in part.',
  off: 'Off',
  turnOff: 'Turn off',
  turnOn: 'Turn on',
  showMatches: 'Show matches',
  deleteWarning: 'Links will deliver the files that only this rule blocks.',
  linkWarning: (rules: string[]) =>
    `The link was created, but the file matches a content rule: ${rules.join(', ')}. ` +
    'Check that it may be shared.',
};
