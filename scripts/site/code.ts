import { formatAs } from '../guides/format.ts';

const BLOCK = /(?<=^```[tj]s\b.*\n)[^]*?(?=^```$)/gm;
const TRAILING_COMMENT = /^( *)(\S.*?) (\/\/ .*)$/;

/** Rewraps a page's code blocks to the site's column width. The source files keep the project's width. */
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

/** Moves a trailing comment above its line, or below it if the comment shows output. */
function withCommentApart(line: string): string {
  const order = /console\.log|\/\/ =>/.test(line) ? '$1$2\n$1$3' : '$1$3\n$1$2';
  return line.replace(TRAILING_COMMENT, order);
}
