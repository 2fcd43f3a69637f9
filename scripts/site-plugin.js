/** Ties the API reference to the guides of the site: each page links to its guides. */
import { readFileSync } from 'node:fs';
import { ReflectionKind } from 'typedoc';
import { guides } from './manual.js';
import { ShortTheme } from './site-theme.js';

/** @param {import('typedoc-plugin-markdown').MarkdownApplication} app */
export function load(app) {
  app.renderer.defineTheme('short', ShortTheme);
  app.renderer.markdownHooks.on('content.begin', ({ page: { model } }) => {
    const module = model.kindOf(ReflectionKind.Module) ? model : model.parent;
    const moduleGuides = guides.filter(({ api }) => api.includes(module?.name ?? ''));
    const name = new RegExp(`\\b${model.name}\\b`);
    const mentioning = moduleGuides.filter(({ path }) => name.test(readFileSync(`docs/${path}`, 'utf8')));
    const related = model === module || mentioning.length === 0 ? moduleGuides : mentioning;
    const links = related.map(({ title, path }) => `[${title}](/${path})`).join(' ');
    return related.length === 0 ? '' : `<div class="related">\n\nGuides ${links}\n\n</div>`;
  });
}
