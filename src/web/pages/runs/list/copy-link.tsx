import { useState } from 'react';
import { copyText } from '../../../components/copy-text.ts';
import { Icon } from '../../../components/icon.tsx';
import { sharedAddress, type View } from './view.ts';

/**
 * A button that copies a link to the current view. The link shows the same runs to other users, and at a later time.
 */
export function CopyLink({ view }: { readonly view: View }) {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await copyText(sharedAddress(location.href, view));
    setCopied(true);
    setTimeout(() => setCopied(false), 2_000);
  };
  return (
    <button className="button plain" type="button" onClick={() => void copy()}>
      <Icon name="link" />
      {isCopied ? 'Copied' : 'Copy link'}
    </button>
  );
}
