/**
 * A step of the build. An editor shows a class's description for `new Thing()` only if its constructor has no
 * docstring. So in the declarations, this puts the description in front of each constructor's own docstring.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import ts from 'typescript';

/** @param {ts.Node | undefined} node */
const docstringOf = (node) => node && ts.getJSDocCommentsAndTags(node).find(ts.isJSDoc);

/** @param {string} text the contents of a declaration file */
function withDescriptions(text) {
  const { statements } = ts.createSourceFile('file.d.ts', text, ts.ScriptTarget.Latest, true);
  // Edit from the end, so that earlier positions stay valid.
  for (const declaration of statements.filter(ts.isClassDeclaration).reverse()) {
    const classDoc = docstringOf(declaration);
    if (classDoc === undefined) continue;
    const description = text
      .slice(classDoc.pos, classDoc.tags?.[0]?.pos ?? classDoc.end - 2)
      .replace(/(\s+\*)*\s*$/, '');
    for (const constructorDoc of declaration.members.filter(ts.isConstructorDeclaration).map(docstringOf).reverse())
      if (constructorDoc !== undefined)
        text = `${text.slice(0, constructorDoc.pos)}${description}\n *\n *${text.slice(constructorDoc.pos + '/**'.length)}`;
  }
  return text;
}

for (const file of readdirSync('dist', { recursive: true, encoding: 'utf8' }).filter((name) =>
  name.endsWith('.d.ts'),
)) {
  const text = readFileSync(`dist/${file}`, 'utf8');
  if (text.includes('constructor(')) writeFileSync(`dist/${file}`, withDescriptions(text));
}
