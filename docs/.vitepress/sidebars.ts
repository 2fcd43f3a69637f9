import type { DefaultTheme } from 'vitepress';
import { sections } from '../../scripts/guides/manual.js';
import { importPathOf, linkOf, modulesOf, type ApiItem } from './api-index.ts';

const PROJECT = [
  { text: 'Performance', link: '/performance' },
  { text: 'Architecture', link: '/architecture' },
  { text: 'Design decisions', link: '/decisions/README' },
  { text: 'Changelog', link: '/CHANGELOG' },
  { text: 'Contributing', link: '/CONTRIBUTING' },
  { text: 'Style and house rules', link: '/contributing/style' },
  { text: 'Testing', link: '/contributing/testing' },
  { text: 'Compatibility and releases', link: '/contributing/releasing' },
];

/** The groups of names that programs call. The page of a module lists the others too. */
const CALLED = ['Classes', 'Functions', 'Variables'];

/** One sidebar for the manual, one for the list of modules, and one for each module. */
export function sidebars(index: readonly ApiItem[]): DefaultTheme.SidebarMulti {
  const manual = sections.map(({ title, guides }, at) => ({
    text: title,
    collapsed: at > 1,
    items: guides.map(({ title: text, path }) => ({ text, link: `/${path}` })),
  }));
  const modules = index.map(({ title, children = [] }) => ({
    text: title,
    items: children.map((module) => ({ text: importPathOf(module), link: linkOf(module) })),
  }));
  return {
    '/': [...manual, { text: 'About the project', collapsed: true, items: PROJECT }],
    '/api/': modules,
    ...Object.fromEntries(modulesOf(index).map((module) => [`/api/${module.title}/`, sidebarOf(module)])),
  };
}

function sidebarOf(module: ApiItem): DefaultTheme.SidebarItem[] {
  const groups = (module.children ?? []).filter(({ title }) => CALLED.includes(title));
  const top = [
    { text: '← All modules', link: '/api/' },
    { text: importPathOf(module), link: linkOf(module) },
  ];
  return [
    { items: top },
    ...groups.map(({ title, children = [] }) => ({
      text: title,
      items: children.map((name) => ({ text: name.title, link: linkOf(name) })),
    })),
  ];
}
