import { EditorView } from '@codemirror/view';

/**
 * Returns the text that is selected in the page, which the editor's state only gets a moment later. Null if there is
 * only a caret, and in browsers other than Chromium, whose shadow roots lack this method.
 */
function selectedRange(view: EditorView): Range | null {
  const root: DocumentOrShadowRoot & Partial<Pick<Document, 'getSelection'>> = view.root;
  const selection = root.getSelection?.();
  const { contentDOM } = view;
  return selection?.type === 'Range' && contentDOM.contains(selection.anchorNode) ? selection.getRangeAt(0) : null;
}

export const selectionFixes = EditorView.domEventHandlers({
  // After the Tab key, the browser puts the caret at the beginning, where typed text would stand before the `#!` line.
  focus(_, view) {
    if (selectedRange(view) === null) view.focus();
  },
  // If typed text replaces highlighted text, Chromium tries to keep the colour with a style attribute, which the
  // Content-Security-Policy forbids. So the editor makes such changes itself.
  beforeinput({ inputType, data }, view) {
    const range = selectedRange(view);
    if (inputType !== 'insertText' || data === null || range === null) return false;
    const from = view.posAtDOM(range.startContainer, range.startOffset);
    const to = view.posAtDOM(range.endContainer, range.endOffset);
    const insert = view.state.toText(data);
    const selection = { anchor: from + insert.length };
    view.dispatch({ changes: { from, to, insert }, selection, userEvent: 'input.type', scrollIntoView: true });
    return true;
  },
});
