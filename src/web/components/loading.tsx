const widths = ['62%', '48%', '71%', '55%', '66%', '43%'];

/** Grey bars in place of a list. They appear after a moment, so that quick responses don't cause flicker. */
export function Loading({ className = 'panel' }: { readonly className?: string }) {
  return (
    <div className={`loading ${className}`} role="status">
      <span className="only-reader">Loading</span>
      {widths.map((width) => (
        <span key={width} className="skeleton" style={{ width }} />
      ))}
    </div>
  );
}
