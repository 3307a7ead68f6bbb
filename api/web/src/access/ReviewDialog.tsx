import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { accessText as text, commonText } from '../messages';
import { AccessPreview } from './AccessPreview';
import type { Question } from './confirm';
import { DestinationNotice } from './DestinationNotice';

export default function ReviewDialog(props: Question) {
  const { changes, preview, submitLabel, description, destination, warning, resolve } = props;
  const footer = (
    <>
      <Button data-autofocus onClick={() => resolve(false)}>
        {commonText.cancel}
      </Button>
      <Button variant="primary" onClick={() => resolve(true)}>
        {submitLabel}
      </Button>
    </>
  );
  return (
    <Dialog title={text.review} footer={footer} onClose={() => resolve(false)}>
      <div className="choices">
        {description && <p>{description}</p>}
        {warning && <p className="notice notice-warning">{warning}</p>}
        {destination && <DestinationNotice {...destination} />}
      </div>
      <AccessPreview changes={changes} known={preview} />
    </Dialog>
  );
}
