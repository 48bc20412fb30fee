// Nearly every file here, and every caller, needs the model's values.
@_exported public import Model
