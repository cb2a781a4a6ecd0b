import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { EditorView } from '@codemirror/view';
import { tags } from '@lezer/highlight';

/* The style sheets of the page don't reach into the editor's shadow root, but its tokens do. */

const frame = EditorView.theme({
  '&': { maxHeight: 'calc(100vh - 200px)', fontSize: 'var(--size-small)' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { overflow: 'auto', fontFamily: 'var(--font-code)', lineHeight: '22px' },
  '.cm-content, .cm-gutter': { minHeight: '152px' },
  '.cm-content': { padding: '10px 0', caretColor: 'var(--text)' },
  '.cm-line': { padding: '0 12px' },
  '.cm-gutters': { borderColor: 'var(--line)', background: 'var(--surface-sunken)', color: 'var(--text-quiet)' },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '39px', padding: '0 9px 0 4px' },
  '.cm-specialChar': { color: 'var(--state-failed)' },
  '.changed-line': { background: 'var(--state-succeeded-soft)' },
  '.error-line': { background: 'var(--state-failed-soft)' },
  '.line-note': {
    // Unlike the code, a note wraps at the visible width.
    width: 'calc(100cqw - 64px)',
    boxSizing: 'border-box',
    padding: '3px 10px',
    marginLeft: '12px',
    borderLeft: '2px solid var(--state-warning)',
    background: 'var(--state-warning-soft)',
    font: 'var(--size-small) / 18px var(--font-text)',
    whiteSpace: 'normal',
    overflowWrap: 'anywhere',
  },
});

const colours = HighlightStyle.define([
  { tag: [tags.comment, tags.meta], color: 'var(--text-quiet)' },
  { tag: [tags.keyword, tags.operator], color: 'var(--state-lost)' },
  { tag: [tags.string, tags.quote], color: 'var(--state-succeeded)' },
  { tag: [tags.definition(tags.variableName), tags.atom], color: 'var(--accent)' },
  { tag: tags.attributeName, color: 'var(--state-warning)' },
]);

export const theme = [frame, syntaxHighlighting(colours)];
