/** Ties the API reference to the guides of the site: each page links to its guides, and the search has its names. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ReflectionKind, RendererEvent } from 'typedoc';
import { guidesOf, slugify } from '../guides/manual.js';
import { entriesOfNames } from '../search/entries.js';
import { readSections } from '../search/sections.js';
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
  app.renderer.on(RendererEvent.END, ({ project, outputDirectory }) => {
    const { router } = app.renderer;
    const entries = entriesOfNames(project, readSections()).flatMap(([name, entry]) =>
      router?.hasUrl(name) ? [[addressOf(name, router), entry]] : [],
    );
    writeFileSync(join(outputDirectory, 'search.json'), JSON.stringify(entries));
  });
}

/**
 * Always has an anchor, which VitePress needs to show an excerpt.
 *
 * @param {import('typedoc').Reflection} name
 * @param {import('typedoc').Router} router
 */
function addressOf(name, router) {
  const title = name.kindOf(ReflectionKind.Module) && name.name !== 'quorate' ? `quorate/${name.name}` : name.name;
  const [page, anchor = slugify(title)] = router.getFullUrl(name).split('#');
  return `api/${page?.replace(/md$/, 'html')}#${anchor}`;
}
