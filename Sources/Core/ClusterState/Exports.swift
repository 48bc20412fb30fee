// Nearly every file of the core needs the model's values.
@_exported public import Model
