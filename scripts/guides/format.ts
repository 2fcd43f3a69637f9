import { readFileSync } from 'node:fs';
import { format, type FormatConfig } from 'oxfmt';

const settings = JSON.parse(readFileSync(new URL('../../.oxfmtrc.json', import.meta.url), 'utf8')) as FormatConfig;

/** Formats a string as `npm run format:write` formats a file with this extension. */
export async function formatAs(extension: 'md' | 'ts', text: string, overrides: FormatConfig = {}): Promise<string> {
  const { code, errors } = await format(`text.${extension}`, text, { ...settings, ...overrides });
  if (errors[0]) throw new Error(`Cannot format this text: ${errors[0].message}\n${text}`);
  return code;
}
