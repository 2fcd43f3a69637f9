import { formatAs } from './format.js';

const BLOCK = /(?<=^```[tj]s\b.*\n)[^]*?(?=^```$)/gm;
const TRAILING_COMMENT = /^( *)(\S.*?) (\/\/ .*)$/;

/** Breaks the lines of a page's programs that are too long for the site's column. The files keep the project's width. */
export async function withNarrowCode(page: string, columns: number): Promise<string> {
  const blocks = await Promise.all(Array.from(page.matchAll(BLOCK), ([code]) => narrow(code, columns)));
  return page.replace(BLOCK, () => blocks.shift()!);
}

async function narrow(code: string, columns: number): Promise<string> {
  if (!code.startsWith('import ') || code.split('\n').every((line) => line.length <= columns)) return code;
  const formatted = await formatAs('ts', code, { printWidth: columns });
  return formatted
    .split('\n')
    .map((line) => (line.length > columns ? withCommentApart(line) : line))
    .join('\n');
}

/** A comment goes above its line; what the line prints goes below. */
function withCommentApart(line: string): string {
  const order = /console\.log|\/\/ =>/.test(line) ? '$1$2\n$1$3' : '$1$3\n$1$2';
  return line.replace(TRAILING_COMMENT, order);
}
