import { readFileSync } from 'node:fs';

/** A group of modules, a module, a group of names or a name, as TypeDoc lists them. */
export interface ApiItem {
  readonly title: string;
  readonly path?: string;
  readonly children?: readonly ApiItem[];
}

/** The groups of modules. It is read when it is needed, since only the build has the file. */
export function readApiIndex(): readonly ApiItem[] {
  try {
    return JSON.parse(readFileSync('docs/.vitepress/pages/api.json', 'utf8')) as ApiItem[];
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []; // a finished site is served
    throw error;
  }
}

/** The modules of all groups. */
export function modulesOf(index: readonly ApiItem[]): readonly ApiItem[] {
  return index.flatMap(({ children = [] }) => children);
}

/** The address of an item's page. */
export function linkOf({ path = '' }: ApiItem): string {
  return `/api/${path.replace(/\.md$/, '.html')}`;
}

/** What users import. */
export function importPathOf({ title }: ApiItem): string {
  return title === 'quorate' ? title : `quorate/${title}`;
}
