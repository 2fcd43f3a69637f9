/** Ties the API reference to the guides of the site: each page links to its guides. */
import { ReflectionKind } from 'typedoc';
import { guidesOf } from '../guides/manual.js';
import { ShortTheme } from './theme.js';

/** @param {import('typedoc-plugin-markdown').MarkdownApplication} app */
export function load(app) {
  app.renderer.defineTheme('short', ShortTheme);
  app.renderer.markdownHooks.on('content.begin', ({ page: { model } }) => {
    const module = model.kindOf(ReflectionKind.Module) ? model : model.parent;
    const related = guidesOf(module?.name ?? '', model === module ? undefined : model.name);
    const links = related.map(({ title, path }) => `[${title}](/${path})`).join(' ');
    return related.length === 0 ? '' : `<div class="related">\n\nGuides ${links}\n\n</div>`;
  });
}
