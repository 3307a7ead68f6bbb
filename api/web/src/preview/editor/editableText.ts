import { UserError } from '../../api/errors';
import { queryClient } from '../../api/queries';
import { formatBytes } from '../../format';
import { editorText } from '../../messages';
import { TEXT_BYTES_MAX, textQuery } from '../text';
import { type DecodedText, decodeText, isUnicode } from './textFormat';

interface Content {
  bytes: Uint8Array;
  isTruncated: boolean;
}

/** Returns the text, or why it cannot be edited. */
export function decodeForEditing(
  { bytes, isTruncated }: Content,
  encoding: string | null | undefined,
): DecodedText | string {
  const { problems } = editorText;
  if (isTruncated) return problems.tooLarge(formatBytes(TEXT_BYTES_MAX));
  if (!encoding) return problems.binary;
  const decoded = decodeText(bytes, encoding);
  if (typeof decoded !== 'string') return decoded;
  return decoded === 'invalid' || decoded === 'unsupported'
    ? problems[decoded](encoding)
    : problems[decoded];
}

/**
 * Loads a text to edit or merge. A legacy encoding is only a guess, so it gives way to the `known`
 * one of another version.
 */
export async function fetchEditableText(url: string, known?: string): Promise<DecodedText> {
  const content = await queryClient.fetchQuery(textQuery(url));
  const isGuess = content.encoding && known && !isUnicode(content.encoding) && !isUnicode(known);
  const decoded = decodeForEditing(content, isGuess ? known : content.encoding);
  if (typeof decoded === 'string') throw new UserError(`${editorText.cannotEdit}. ${decoded}`);
  return decoded;
}
