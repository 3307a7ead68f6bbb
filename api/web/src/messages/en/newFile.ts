export const newFileText = {
  menu: 'New file',
  text: 'New text file',
  markdown: 'New Markdown file',
  needsOffice: 'Documents and spreadsheets need an office server.',
  readManual: 'To connect one, read “Office editing” in the manual.',
  askAdmin: 'Ask an administrator.',
  untitled: 'Untitled',
};
