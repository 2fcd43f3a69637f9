/** Builds the site in `docs/site`: the start page, the guides, the API reference and the playground. */
import { execSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { Command } from 'commander';
import { withNarrowCode } from './code.ts';
import { buildPlayground } from './playground.ts';

const SITE = 'docs/site';
/** Where all pages are gathered for VitePress. */
const PAGES = 'docs/.vitepress/pages';
/** The width of code that fits between the sidebar and the outline on a laptop. */
const COLUMNS = 92;

const flags = new Command('npm run site --')
  .description(`Makes the site in ${SITE}.`)
  .option('--serve', 'serve the site at port 4173; it is made first if it is missing')
  .option('--playground', 'make only the playground')
  .parse()
  .opts<{ serve?: true; playground?: true }>();

if (flags.playground) {
  await buildPlayground(`${SITE}/playground`);
  console.log(`Open ${SITE}/playground/index.html in a browser.`);
} else if (flags.serve) {
  if (!existsSync(`${SITE}/index.html`)) await build();
  run('vitepress', 'preview', 'docs');
} else {
  await build();
  console.log(`Open ${SITE}/index.html in a browser. Search needs a server: npm run site -- --serve`);
}

async function build(): Promise<void> {
  rmSync(PAGES, { recursive: true, force: true });
  console.log('1/3 The guides and the playground');
  const inFolders = ['docs/guide', 'docs/decisions', 'docs/contributing'].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => posix.join(folder, file)),
  );
  const single = ['docs/index.md', 'docs/architecture.md', 'docs/performance.md', 'CHANGELOG.md', 'CONTRIBUTING.md'];
  for (const file of [...single, ...inFolders]) if (file.endsWith('.md')) copyPage(file);
  cpSync('docs/pictures', `${PAGES}/pictures`, { recursive: true, filter: (file) => !/\.(ts|json)$/.test(file) });
  cpSync('docs/operations', `${PAGES}/public/operations`, { recursive: true });
  cpSync('docs/pictures/logo.svg', `${PAGES}/public/logo.svg`);
  await buildPlayground(`${PAGES}/public/playground`);

  console.log('2/3 The API reference');
  const output = ['--out', `${PAGES}/api`, '--navigationJson', `${PAGES}/api.json`];
  run('typedoc', '--options', 'typedoc.site.js', '--logLevel', 'Error', ...output);

  console.log('3/3 The pages, which take some minutes');
  for (const file of readdirSync(PAGES, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.md')))
    writeFileSync(join(PAGES, file), await withNarrowCode(readFileSync(join(PAGES, file), 'utf8'), COLUMNS));
  run('vitepress', 'build', 'docs');
  rmSync(PAGES, { recursive: true });
}

/** The site merges the repository root and `docs` into one folder, so this rewrites the page's links. */
function copyPage(file: string): void {
  const sitePathOf = (path: string): string => `/${path.replace(/^docs\//, '')}`;
  const text = readFileSync(file, 'utf8').replace(/(?<=\]\()[\w./-]+\.[a-z]+(?=[#)])/g, (link) =>
    sitePathOf(posix.join(dirname(file), link)),
  );
  const copy = join(PAGES, sitePathOf(file));
  mkdirSync(dirname(copy), { recursive: true });
  writeFileSync(copy, file === 'docs/guide/errors.md' ? withCodeAnchors(text) : text);
}

/** Gives each row of the error codes guide an anchor, so that a search can lead to it. */
function withCodeAnchors(markdown: string): string {
  return markdown.replace(/^\| `([a-z-]+)`/gm, '| <a id="code-$1"></a> `$1`');
}

function run(...command: readonly string[]): void {
  const env = { ...process.env, NODE_OPTIONS: '--max-old-space-size=8192' };
  execSync(`npx --no -- ${command.map((word) => `"${word}"`).join(' ')}`, { stdio: 'inherit', env });
}
