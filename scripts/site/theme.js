/**
 * The layout of the site's API pages. A class shows its example, how to create one with its options, its main methods,
 * its events, then the rest. Pages leave out what a signature already shows, and where a member is inherited from.
 */
import { Comment, ReflectionKind } from 'typedoc';
import { MarkdownTheme, MarkdownThemeContext } from 'typedoc-plugin-markdown';
import { eventsOf, factoriesOf, optionsOf } from '../reference/members.js';
import { CREATE, isClassLike, isExample, MAIN } from '../reference/order.js';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */
/** @typedef {import('typedoc').SignatureReflection} Signature */

/** Longer lists of optional settings are collapsed, so that the main methods stay near the top. */
const MAX_UNFOLDED = 4;

export class ShortTheme extends MarkdownTheme {
  /** @override @type {MarkdownTheme['getRenderContext']} */
  getRenderContext(page) {
    const context = new MarkdownThemeContext(this, page, this.application.options);
    const { accessor, memberWithGroups, unionType } = context.partials;
    context.partials.inheritance = () => '';
    context.partials.accessor = (model, options) => accessor(model, options).replace(/^#+ [GS]et Signature$/gm, '');
    context.partials.signatureReturns = (model) => typeLinks(context, [model]);
    context.partials.unionType = (model) => unionType(model).replace(/^\s*\\\| /, '');
    context.partials.propertiesTable = (members) => table(context, 'Property', members);
    context.partials.signature = (model, options) => signature(context, model, options);
    context.partials.memberWithGroups = (model, options) =>
      isClassLike(model) ? classPage(context, model) : memberWithGroups(model, options);
    return context;
  }
}

/** @param {MarkdownThemeContext} context @param {Declaration} model */
function classPage(context, model) {
  const { partials, helpers } = context;
  const { summary, blockTags } = model.comment ?? new Comment();
  const afterExample = summary.findIndex(isExample) + 1;
  const groups = new Map(model.groups?.map((group) => [group.title, members(context, group)]));
  const events = table(context, 'Event', eventsOf(model));
  const rest = [...groups].filter(([title]) => title !== CREATE && title !== MAIN);
  return paragraphs(
    helpers.getCommentParts(summary.slice(0, afterExample)),
    partials.comment(new Comment([], model.comment?.getTags('@deprecated')), { headingLevel: 2 }),
    section(CREATE, groups.get(CREATE) ?? factories(context, model)),
    section(MAIN, groups.get(MAIN)),
    section('Events', events && paragraphs('Listen with `on(event, listener)`, and stop with `off`.', events)),
    section(
      'Details',
      partials.comment(
        new Comment(
          summary.slice(afterExample),
          blockTags.filter(({ tag }) => tag !== '@deprecated'),
        ),
      ),
    ),
    ...rest.map(([title, text]) => section(title, text)),
    section('Type parameters', typeParameters(context, model)),
    model.typeHierarchy?.next && partials.hierarchy(model.typeHierarchy, { headingLevel: 2 }),
    section('Implements', model.implementedTypes?.map((type) => partials.someType(type)).join(', ')),
  );
}

/** @param {MarkdownThemeContext} context @param {import('typedoc').ReflectionGroup} group */
function members(context, { children }) {
  const all = children.filter((member) => member.isDeclaration());
  if (all.every((member) => member.kindOf(ReflectionKind.Property))) return table(context, 'Property', all);
  return paragraphs(...all.map((member) => context.partials.memberContainer(member, { headingLevel: 3 })));
}

/** How to get an instance of a class without a public constructor. @param {MarkdownThemeContext} context @param {Declaration} model */
function factories(context, model) {
  const all = factoriesOf(model).filter((member) => context.router.hasUrl(member));
  if (all.length === 0) return '';
  const links = all.map((member) => {
    const owner = member.kindOf(ReflectionKind.Method) ? `${member.parent?.name}.` : '';
    return `[\`${owner}${member.name}()\`](${context.urlTo(member)})`;
  });
  const only = all.length === 1 ? all[0]?.signatures?.at(-1) : undefined;
  return paragraphs(
    `Returned by ${links.join(', ')}.`,
    only && paragraphs(context.partials.signatureTitle(only), optionTables(context, optionsOf(only))),
  );
}

/**
 * @param {MarkdownThemeContext} context
 * @param {Signature} model
 * @param {Parameters<MarkdownThemeContext['partials']['signature']>[1]} options
 */
function signature(context, model, options) {
  const { partials, helpers } = context;
  const { parameters = [], parent } = model;
  const comment = model.comment ?? (options.multipleSignatures ? undefined : parent.comment);
  const isEntry = parent.flags.isStatic || parent.kindOf(ReflectionKind.Constructor | ReflectionKind.Function);
  // Methods share option types, so a method shows only inline options, which have no page of their own.
  const shown = optionsOf(model).filter((member) => isEntry || member.parent?.kindOf(ReflectionKind.TypeLiteral));
  const described = parameters.filter((member) => member.comment ?? (member.name !== 'options' && fieldsOf(member)));
  const returns = comment?.getTag('@returns');
  return paragraphs(
    !options.hideTitle && partials.signatureTitle(model, options),
    comment && partials.comment(comment, { showSummary: true, showTags: false }),
    typeParameters(context, model),
    described.length > 0 && partials.parametersTable(described),
    optionTables(context, shown),
    returns && `**Returns** ${helpers.getCommentParts(returns.content)}`,
    table(context, 'Field of the result', fieldsOf(model) ?? []),
    comment &&
      partials
        .comment(comment, { showSummary: false, showTags: true })
        .replace(/^(\*\*[\w ]+\*\*)\n+(?=[\w[]|`[^`])/gm, '$1 '),
    typeLinks(context, [...parameters, model]),
  );
}

/**
 * Lists links to types after a code block, which cannot contain links.
 *
 * @param {MarkdownThemeContext} context
 * @param {Pick<Signature, 'type'>[]} typed
 */
function typeLinks(context, typed) {
  const types = typed.map(({ type }) => context.partials.someType(type)).join(' ');
  const links = [...new Set(types.match(/\[`\w+`\]\([^)]+\)/g))];
  return links.length === 0 ? '' : `**Types** ${links.join(', ')}`;
}

/** The fields of an inline object type. @param {Pick<Signature, 'type'>} model */
function fieldsOf({ type }) {
  return type?.type === 'reflection' ? type.declaration.children : undefined;
}

/** @param {MarkdownThemeContext} context @param {Declaration | Signature} model */
function typeParameters(context, model) {
  const described = model.typeParameters?.filter(({ comment }) => comment !== undefined) ?? [];
  return described.length === 0 ? '' : context.partials.typeParametersTable(described);
}

/** @param {MarkdownThemeContext} context @param {Declaration[]} options */
function optionTables(context, options) {
  // `members` is optional for a node that joins, but every new cluster needs it.
  const main = options.filter(({ flags, name }) => !flags.isOptional || name === 'members');
  const optional = options.filter((member) => !main.includes(member));
  if (optional.length <= MAX_UNFOLDED) return table(context, 'Option', [...main, ...optional]);
  return paragraphs(
    table(context, main.some(({ flags }) => flags.isOptional) ? 'Main option' : 'Required option', main),
    `::: details ${optional.length} optional settings, with their defaults`,
    table(context, 'Option', optional),
    ':::',
  );
}

/**
 * Uses only two columns, to leave space for descriptions.
 *
 * @param {MarkdownThemeContext} context
 * @param {string} title
 * @param {Declaration[]} all
 */
function table(context, title, all) {
  const { partials, helpers, router, page } = context;
  const rows = helpers.getFlattenedDeclarations(all).map((member) => {
    const anchor =
      member.parent === page.model && router.hasUrl(member) ? `<a id="${router.getAnchor(member)}"></a> ` : '';
    const type = member.signatures
      ? partials.functionType(member.signatures)
      : partials.someType(helpers.getDeclarationType(member));
    const comment = member.comment ?? member.signatures?.[0]?.comment;
    const defaultValue = helpers.getPropertyDefaultValue(member);
    const cells = [
      `${anchor}**\`${member.name}${member.flags.isOptional ? '?' : ''}\`** <small>${type}</small>`,
      paragraphs(
        comment && partials.comment(comment, { isTableColumn: true }),
        defaultValue && `**Default** ${defaultValue}`,
      ),
    ];
    return `| ${cells
      .map((cell) =>
        cell
          .replace(/```(?:ts)?/g, '`')
          .replace(/\s+/g, ' ')
          .replace(/(?<!\\)\|/g, '\\|'),
      )
      .join(' | ')} |`;
  });
  return rows.length === 0 ? '' : [`| ${title} | Description |`, '| - | - |', ...rows].join('\n');
}

/** @param {string} title @param {string} [text] */
function section(title, text = '') {
  return text.trim() === '' ? '' : `## ${title}\n\n${text}`;
}

/** @param {(string | false | null | undefined)[]} texts */
function paragraphs(...texts) {
  return texts.filter(Boolean).join('\n\n');
}
